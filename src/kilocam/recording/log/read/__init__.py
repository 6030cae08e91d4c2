"""Reads footage by camera and time from the files, without a running recorder."""
