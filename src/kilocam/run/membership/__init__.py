"""Makes this machine one of several. Start reading at `member.py`."""
