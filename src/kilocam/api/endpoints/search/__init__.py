"""Search by words and by likeness."""
