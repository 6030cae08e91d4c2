"""Cameras: their state, streams, devices, controls and layouts."""
