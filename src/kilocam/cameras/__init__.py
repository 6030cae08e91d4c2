"""Cameras: everything that talks to one, or stands in for one.

`ingest` receives their packets, `onvif` controls them, and `setup` finds them. `importing` makes
footage of video files. `simulate` has the cameras of the demo and the tests.
"""
