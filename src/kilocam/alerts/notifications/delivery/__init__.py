"""Takes stored notifications to their receivers, so that none of these waits for another."""
