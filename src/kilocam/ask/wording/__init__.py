"""The sentences of answers about events."""
