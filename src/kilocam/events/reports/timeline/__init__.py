"""Events for the timeline of the player."""
