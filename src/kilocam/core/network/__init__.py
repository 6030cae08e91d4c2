"""Connections: which addresses a tenant may reach, and a server that owns its connections."""
