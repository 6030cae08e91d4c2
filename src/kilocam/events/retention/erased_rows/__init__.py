"""Deletes the rows and messages that were derived from erased footage."""
