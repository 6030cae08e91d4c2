"""Converts the settings file of Frigate, 0.8 to 0.19. Start reading at `conversion.py`."""
