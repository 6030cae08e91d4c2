"""Answers about what enrichments recognise: sounds, states, parcels and faces."""
