"""What analysis finds and `events` stores: results, attributes, faces, sounds, state boxes.

Analysis workers import these values, so nothing here may need the database or the bus.
"""
