"""Machines, servers, models, long operations and switches of a tenant."""
