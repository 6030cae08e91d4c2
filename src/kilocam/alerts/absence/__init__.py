"""Finds absences: times in which no event matched, although the cameras were being analysed."""
