"""Delivers stored notifications, so that no receiver waits for another."""
