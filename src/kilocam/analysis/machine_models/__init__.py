"""The models of all machines: their state, and orders to add or remove them."""
