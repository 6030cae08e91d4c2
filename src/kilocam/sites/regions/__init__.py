"""Merges what this server and its regions know."""
