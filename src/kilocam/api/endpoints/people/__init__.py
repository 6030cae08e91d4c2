"""Endpoints on known people."""
