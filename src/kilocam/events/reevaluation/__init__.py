"""Operations that work on the past again: with a rule, or with the examples of a state box."""
