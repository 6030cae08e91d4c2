"""Fills gaps from a camera's SD card (ONVIF profile G); docs/design/onvif.md describes how.

Start reading at `gap_filler.py`, then `transfer.py`.
"""
