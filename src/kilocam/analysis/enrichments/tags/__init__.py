"""Plug-ins that give objects tags: the worker that runs one, and its service."""
