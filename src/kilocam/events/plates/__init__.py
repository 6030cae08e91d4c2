"""Number plates of events: who sees them, and how they are searched."""
