"""Tells enrolled people from strangers by their faces (`docs/design/recognition.md`)."""
