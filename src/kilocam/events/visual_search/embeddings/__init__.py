"""Searches that compare embeddings: by description, for the same object, and for its route.

These modules import numpy, so `kilocam.events` does not export them.
"""
