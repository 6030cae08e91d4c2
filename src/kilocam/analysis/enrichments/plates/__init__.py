"""Number plates: read from the pictures of a vehicle, and settled by a vote."""
