"""Decides by their pictures which events fit a description, and stores the results."""
