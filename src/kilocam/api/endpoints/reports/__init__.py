"""Charts and the digest of a day."""
