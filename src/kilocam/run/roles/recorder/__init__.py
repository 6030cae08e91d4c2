"""The role `recorder`: records its cameras and publishes their windows. Start at `main.py`."""
