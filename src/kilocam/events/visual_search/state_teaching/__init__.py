"""Helps users to teach the states of a box: pictures to sort, examples, a score."""
