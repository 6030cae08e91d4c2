"""Users, tokens and the ways to sign in."""
