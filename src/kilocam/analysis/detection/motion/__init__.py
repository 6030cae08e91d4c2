"""Finds what moves in the pictures of a camera."""
