"""Problems that Health lists: who may see each, and the messages at its start and end."""
