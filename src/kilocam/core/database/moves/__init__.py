"""All rows of one tenant: measures them, moves them to another shard, deletes them."""
