"""Erases a time of a camera everywhere: here, at its site and at the central server.

Start reading at: `steps.py`.
"""
