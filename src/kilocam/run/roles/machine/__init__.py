"""The role `machine`: makes this machine one of several. Start at `main.py`."""
