"""Writes footage: buffers, full and failed disks, syncing, sealing, recovery at the start."""

from kilocam.core.compiled import prefer_compiled

prefer_compiled(__name__, __path__)
