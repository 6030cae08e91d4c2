"""Models that add to events: OCR, plates, speech, sounds, captions, embeddings, second detector."""
