"""Footage: ranges, pictures, clips, exports and their files."""
