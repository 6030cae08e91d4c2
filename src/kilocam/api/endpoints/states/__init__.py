"""Endpoints on state boxes: defining, teaching and reading them."""
