"""Conditions of alerts, the matcher that applies them to events, and saved searches.

Owns: `Condition`, its checks, saved searches with their alerts, the queue of picture checks.
Never does: know a receiver. `notifications` decides who is told, and what they may see.
Start reading at: `condition.py`, then `matcher.py`.
"""
