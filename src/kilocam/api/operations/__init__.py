"""The catalogue's entries, one folder for each subject; each turns a call into one of a room below."""
