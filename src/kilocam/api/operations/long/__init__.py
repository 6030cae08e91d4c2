"""Long tasks: the state of operations, and kinds that have no other home."""
