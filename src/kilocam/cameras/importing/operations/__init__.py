"""What the API does for imports: it takes uploads, and runs the imports and shifts."""
