"""Saved searches and their alerts, with hours, a duration and a check of the picture."""
