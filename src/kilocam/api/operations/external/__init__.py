"""Other systems: their events, and what notification rules do to them."""
