"""Who calls, and what that caller may do: roles, limits, and the refusals that follow from them.

Owns: `Caller`, `Problem`, the limits of requests and of the networks that a tenant may reach, and
the start of operations for a caller.
Never does: read a request or write an answer; `api` does that.
Start reading at: `caller.py`.
"""

from kilocam.fleet.access.binary_answer import BinaryAnswer, SizedBody
from kilocam.fleet.access.caller import NO_CAMERA, Caller, Reach, role_allows, sees_unmasked
from kilocam.fleet.access.problem import Problem, check_time_order, unauthenticated_problem

__all__ = [
    "NO_CAMERA",
    "BinaryAnswer",
    "Caller",
    "Problem",
    "Reach",
    "SizedBody",
    "check_time_order",
    "role_allows",
    "sees_unmasked",
    "unauthenticated_problem",
]
