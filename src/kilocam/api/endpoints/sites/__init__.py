"""Sites, and what they tell their central server."""
