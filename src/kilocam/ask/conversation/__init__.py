"""Lets a connected language model answer with the tools, and checks what it writes.

Start reading at `loop.py`, then `check.py`.
"""
