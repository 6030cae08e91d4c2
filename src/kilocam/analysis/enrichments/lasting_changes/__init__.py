"""Finds parts of a picture that have changed and settled, for parcels and states."""
