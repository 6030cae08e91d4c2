"""Asks the running product about imported films; `__main__.py` explains it."""
