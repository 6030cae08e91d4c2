"""Decides whether a download is tried again after a failure, and waits for that."""

import time
from collections.abc import Callable
from dataclasses import dataclass
from enum import Enum, auto

from kilocam.core.retry import backoff

MAX_FAILURES = 50
"""Further attempts in a row without a new byte, once the server was reached."""
_FIRST_WAIT_S, _LONGEST_WAIT_S = 0.5, 15.0
_POLL_S = 0.2

OnWait = Callable[[str], None]
"""Gets the reason several times a second during a wait; it may raise to end the download."""


class FailureKind(Enum):
    """What a failure says about the next attempt."""

    UNREACHED = auto()
    """No name, no route, no connection or no answer: the machine may be offline for good."""
    PASSING = auto()
    """The server is busy or has dropped the connection."""
    UNTRUSTED = auto()
    """Something else has answered, as a router does while its line is down."""
    FINAL = auto()


class TransferError(Exception):
    """One attempt failed; the text is the reason."""

    def __init__(self, reason: str, kind: FailureKind, retry_after_s: float = 0.0) -> None:
        super().__init__(reason)
        self.kind = kind
        self.retry_after_s = retry_after_s


@dataclass(frozen=True, slots=True)
class _Limit:
    failures: int
    seconds: float


_OUTAGE, _OFFLINE = _Limit(MAX_FAILURES, 600), _Limit(9, 60)
_BRIEF, _NEVER = _Limit(4, 10), _Limit(0, 0)


class DownloadRetries:
    """The failures of one download, which may have several files.

    Args:
        is_optional: there is a fall-back, so only a download that has begun is worth a long wait.
        on_wait: see `OnWait`.
    """

    def __init__(self, *, is_optional: bool = False, on_wait: OnWait = lambda _: None) -> None:
        self._is_optional = is_optional
        self._on_wait = on_wait
        self._has_begun = self._was_reached = False
        self._failures = 0
        self._since_s = 0.0

    def note_progress(self) -> None:
        """New bytes have come."""
        self._has_begun, self._failures = True, 0

    def wait(self, error: TransferError) -> bool:
        """Wait for the next attempt; returns False at once if there is none."""
        now_s = time.monotonic()
        self._since_s = self._since_s if self._failures else now_s
        self._failures += 1
        self._was_reached |= error.kind is FailureKind.PASSING
        limit = self._limit(error.kind)
        wait_s = max(error.retry_after_s, backoff(self._failures, _FIRST_WAIT_S, _LONGEST_WAIT_S))
        if self._failures > limit.failures or now_s + wait_s > self._since_s + limit.seconds:
            return False
        while (left_s := now_s + wait_s - time.monotonic()) > 0:
            self._on_wait(str(error))
            time.sleep(min(left_s, _POLL_S))
        return True

    def _limit(self, kind: FailureKind) -> _Limit:
        if kind is FailureKind.FINAL or (kind is FailureKind.UNTRUSTED and not self._has_begun):
            return _NEVER
        if self._is_optional and not self._has_begun:
            return _BRIEF if self._was_reached else _NEVER
        return _OUTAGE if self._has_begun or self._was_reached else _OFFLINE
