"""Machines, servers, models, operations and switches of a tenant."""
