"""Reads lists of plates as people type them, and as spreadsheets and cameras save them.

Start reading at `rows.py`. Nothing here guesses in favour of a plate: what may block it or end its
time, and is not understood, refuses the text.
"""
