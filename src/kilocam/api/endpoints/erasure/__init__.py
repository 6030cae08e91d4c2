"""Erases an event, or a time of a camera."""
