"""The restream: gives live streams to RTSP clients.

Start reading at `service.py`; `docs/design/playback.md` gives the reasons.
"""
