"""Runs the outputs of all tenants. Start reading at `runner.py`."""
