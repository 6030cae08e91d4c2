"""Follows objects from picture to picture, and decides when they get an event."""
