"""Downloads and converts models, for `kilocam setup`."""
