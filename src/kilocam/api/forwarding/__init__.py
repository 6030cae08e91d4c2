"""The special ways to sites and regions, which need the schemas of endpoints."""
