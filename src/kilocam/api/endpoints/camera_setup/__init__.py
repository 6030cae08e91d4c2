"""Finding, testing and importing cameras."""
