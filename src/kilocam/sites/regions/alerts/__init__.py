"""Alerts and notifications for the cameras of regions."""
