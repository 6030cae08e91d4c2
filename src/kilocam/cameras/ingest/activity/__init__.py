"""Activity and key frames from packet headers, for each codec."""
