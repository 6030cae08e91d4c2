"""Endpoints of Review: incidents, their marks and their pictures."""
