"""Alerts for times in which nothing happens, told apart from times that nobody could see."""
