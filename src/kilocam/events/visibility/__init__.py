"""What a caller may see of cameras, footage and events: permissions, masks and hidden names.

Every way to events applies these rules: the API, alerts, questions and regions.
Start reading at: `audience.py` for masks, `camera_lookup.py` for all else.
"""
