"""Connects analysis and its enrichments with the log and the database."""
