"""The times of a week at which something applies, by the clock or by the sun."""
