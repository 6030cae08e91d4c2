"""Number plates and faces of events: who sees them, and how they are searched."""
