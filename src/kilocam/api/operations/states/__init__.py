"""Operations on state boxes: defining, teaching and reading them."""
