"""Faster execution of the SSDLite network."""
