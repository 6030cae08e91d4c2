"""Follows the states of boxes that users have taught: live, and in the recordings."""
