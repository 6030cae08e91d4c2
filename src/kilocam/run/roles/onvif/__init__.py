"""The role `onvif`: reads cameras' own detections and memory cards. Start at `main.py`."""
