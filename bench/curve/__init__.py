"""Visits found, false events and delay against the number of cameras."""
