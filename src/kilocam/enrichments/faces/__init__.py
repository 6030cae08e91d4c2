"""Tells enrolled people from strangers by their faces (`docs/design/faces.md`)."""
