"""Review: incidents of a time, and which of them the team has seen."""
