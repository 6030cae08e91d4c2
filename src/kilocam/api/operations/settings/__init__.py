"""Operations on values that the settings file can have too; there they win."""
