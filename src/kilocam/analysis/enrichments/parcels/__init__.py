"""Finds parcels that are delivered to a chosen area, or taken from it."""
