"""The built-in language model, which rewords questions."""
