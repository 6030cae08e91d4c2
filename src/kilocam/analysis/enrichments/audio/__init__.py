"""Transcribes speech and classifies sounds."""
