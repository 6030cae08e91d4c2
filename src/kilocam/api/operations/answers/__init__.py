"""What the answers to questions read, here and in regions."""
