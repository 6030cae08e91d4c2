"""Who calls, and what that caller may do: roles, limits, and the refusals that follow from them.

Owns: `Caller`, `Problem`, the limits of requests and of the networks that a tenant may reach, and
the start of operations for a caller.
Never does: read a request or write an answer; `api` does that.
Start reading at: `caller.py`.
"""
