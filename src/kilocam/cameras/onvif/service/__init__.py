"""The lasting work for each ONVIF camera: its detections, its clock and its SD card."""
