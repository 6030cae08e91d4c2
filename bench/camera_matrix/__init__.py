"""Servers, transports and codecs: see `__main__.py`."""
