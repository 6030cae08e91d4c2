"""Questions and alerts about what enrichments recognise: sounds, states, parcels and faces."""
