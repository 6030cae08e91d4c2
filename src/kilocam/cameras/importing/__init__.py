"""Imports video files into the footage log (docs/design/importing.md)."""
