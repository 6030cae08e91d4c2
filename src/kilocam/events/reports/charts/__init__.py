"""Charts: counts by hour against a usual day, and heat maps of tracks."""
