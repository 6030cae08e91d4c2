"""Endpoints that the player needs beside footage."""
