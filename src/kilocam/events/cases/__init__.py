"""What callers do with cases and exports; `recording.evidence` has their files.

Start reading at: `store.py`.
"""
