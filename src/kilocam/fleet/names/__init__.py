"""The names that a tenant gives to people, plates and zones, for searches and alerts."""
