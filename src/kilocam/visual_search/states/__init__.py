"""Tells the state of a box from examples and words. Does no I/O."""
