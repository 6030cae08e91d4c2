"""What this machine has, and how many processes may use it. Start reading at `limits.py`."""
