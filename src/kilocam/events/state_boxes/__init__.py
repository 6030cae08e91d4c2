"""Boxes in the picture of a camera whose states users have taught: open and closed."""
