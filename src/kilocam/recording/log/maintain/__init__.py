"""Deletes old footage, verifies files, and imports footage from other installations."""
