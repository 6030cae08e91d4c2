"""How long footage is kept."""
