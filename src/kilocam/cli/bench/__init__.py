"""Measurements of `kilocam bench`; each runs next to a baseline on the same machine."""
