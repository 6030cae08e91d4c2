"""The one list of problems: who may learn of each, and the messages at its start and end."""
