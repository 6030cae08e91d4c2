"""Values that packages exchange. Start reading at `footage.py`."""
