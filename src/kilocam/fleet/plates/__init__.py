"""Lists of known number plates."""
