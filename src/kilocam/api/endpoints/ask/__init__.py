"""Questions, and the data that their answers read."""
