"""Matches events against conditions, and sends what leaves Kilocam: notifications and outputs.

A condition says what to wait for. A notification rule is a condition with a user and receivers; the
web UI calls it an alert. A saved search is a condition without a receiver. The class
`SavedSearchMatch` and `/v1/alerts` mean one match of a saved search. A drawn rule is a zone or line
on a camera's picture, which a condition can name.

The matcher knows no receiver. `notifications` decides who gets a message, and what they may see.
`outputs` sends events to other programs, and `sending` runs them. `health` lists the problems of a
tenant. Start reading at: `condition.py`, then `matcher.py`.
"""
