"""Writes footage: buffers, full and failed disks, syncing, sealing, recovery at the start."""
