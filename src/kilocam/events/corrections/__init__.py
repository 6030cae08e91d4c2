"""Corrections of events by users: another class, or no event at all."""
