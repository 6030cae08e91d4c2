"""Finds events by what their pictures show: embeddings, and checks by a vision-language model."""
