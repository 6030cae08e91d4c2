"""Incidents and the team's marks, of this server and its regions together."""
