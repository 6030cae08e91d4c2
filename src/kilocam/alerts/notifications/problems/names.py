"""The names that rules and notifications have for the kinds of problems."""

from kilocam.core.failures import TASK_FAILING
from kilocam.core.problem_kinds import PROBLEM_KINDS

_OTHER_KINDS = {
    "not_stored": "disk",
    "not_analysed": "no_analysis",
    "short_of_space": "retention",
}
"""The notifications of these problems have a `kind` that differs from the name in Health."""
_PROBLEM_BY_KIND = {name: kind for kind, name in _OTHER_KINDS.items()}
_OVER = "_over"
KINDS_OF_FAULTS = {
    "offline": ("offline", "machine_away"),
    "disk": ("not_stored", "short_of_space"),
    "no_analysis": ("not_analysed",),
}
"""What the `faults` of a rule stand for."""


def notification_kind(problem: str, *, is_over: bool = False) -> str:
    """A machine of a later version may report a problem for which there are no words here."""
    known = problem if problem in PROBLEM_KINDS else TASK_FAILING
    return _OTHER_KINDS.get(known, known) + _OVER * is_over


def problem_of(kind: str) -> tuple[str, bool]:
    """The problem behind a `kind` of notification, and whether it is over; empty for an event."""
    name = kind.removesuffix(_OVER)
    problem = _PROBLEM_BY_KIND.get(name, name)
    return (problem, name != kind) if problem in PROBLEM_KINDS else ("", False)
