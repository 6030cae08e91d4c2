"""Starts, monitors and restarts child processes; it does not depend on what they do."""
