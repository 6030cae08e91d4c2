"""Reads what enrichments recognise: sounds, states, parcels and faces."""
