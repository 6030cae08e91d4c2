"""Outputs: their state and their settings."""
