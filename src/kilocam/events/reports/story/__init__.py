"""Tells an incident in two or three sentences, from stored facts only."""
