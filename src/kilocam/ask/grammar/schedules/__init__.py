"""Reads the weekly times of an alert or a question."""
