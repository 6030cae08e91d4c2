"""Alerts: their conditions, the matcher that applies them to events, and all that leaves Kilocam.

The matcher knows no receiver. `notifications` decides who is told, and what they may see. `outputs`
sends events to other programs, and `sending` runs them. `health` lists the problems of a tenant.
Start reading at: `condition.py`, then `matcher.py`.
"""
