"""How far a download or an installation has come."""

from collections.abc import Callable
from dataclasses import dataclass


@dataclass(frozen=True, slots=True)
class SetupProgress:
    """One step of the work on one model or file."""

    subject: str
    step: str
    """Such as `downloading`."""
    done_bytes: int = 0
    total_bytes: int = 0
    """0: the length of the step is not known."""
    cause: str = ""
    """Of a wait."""


ShowProgress = Callable[[SetupProgress], None]
