"""The role `analyst` and its workers: turn windows into events. Start at `main.py`."""
