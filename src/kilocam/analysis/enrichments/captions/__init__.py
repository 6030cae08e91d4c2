"""Captions: a vision-language model describes new events."""
