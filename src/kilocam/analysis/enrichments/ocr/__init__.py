"""OCR: finds text in pictures and joins lines over time into events."""
