"""A second look with a slow, strong detector, where motion shows no object."""
