"""Searches and questions that span regions."""
