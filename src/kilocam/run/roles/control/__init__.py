"""The role `control`: prepares the database and assigns cameras. Start at `main.py`."""
