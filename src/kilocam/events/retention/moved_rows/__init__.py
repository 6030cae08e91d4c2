"""Gives the rows of imported footage its new time. Start reading at `events.py`."""
