"""The catalogue's entries, by subject; each turns a call into one of a room below."""
