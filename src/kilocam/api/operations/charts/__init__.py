"""Operations for charts."""
