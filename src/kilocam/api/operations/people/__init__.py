"""Operations on known people."""
