"""The catalogue says which files the store has, and which cameras and times are in them."""
