"""Requests of a central server to its sites and regions: both ends."""
