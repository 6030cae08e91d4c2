"""Cases and their clips."""
