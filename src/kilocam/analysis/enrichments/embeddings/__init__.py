"""Embeddings of objects, uploaded pictures and texts for similarity search."""
