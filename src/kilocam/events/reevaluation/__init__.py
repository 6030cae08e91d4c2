"""Operations that evaluate the past again: with a drawn rule, or a state box's examples."""
