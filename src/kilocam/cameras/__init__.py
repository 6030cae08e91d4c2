"""Cameras: everything that talks to one, or stands in for one.

`ingest` receives their packets, `onvif` controls them, and `setup` finds them. `importing` makes
footage of video files. `recorders` passes what they record on to analysis, and `restream` to other
programs. `simulate` has the cameras of the demo and the tests.
"""
