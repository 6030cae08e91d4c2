"""Faults that a camera's pictures show: frozen, black, covered, moved, out of focus."""
