"""What surrounds `ingest` and the log in a recorder, and which machine records a camera.

`window_publisher.py` announces footage to analysis. Recording waits for nothing here.
"""
