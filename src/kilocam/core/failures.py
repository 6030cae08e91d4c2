"""Lasting failures of this process, for Health.

Any code reports to one list in memory, as it logs to one log. The heartbeat of the process takes
the list to the supervisor, so a failure ends with its process at the latest.
"""

import math
import threading
from collections import Counter
from dataclasses import dataclass
from typing import Literal

from kilocam.core.clock import Clock, SystemClock
from kilocam.core.errors import KilocamError
from kilocam.core.units import SECOND_US

MAX_FAILURES = 20
"""Of one process; with the limits of the texts, they fit into a heartbeat."""
_MAX_SUBJECT_BYTES = 150
_MAX_DETAIL_BYTES = 500

TASK_FAILING = "task_failing"
"""The kind for work that has none of its own."""

HealthArea = Literal[
    "cameras", "analysis", "database", "disks", "outputs", "machines", "models", "sites"
]


@dataclass(frozen=True, slots=True, kw_only=True)
class FailureReport:
    """A failure as other processes learn of it, also those of other versions."""

    kind: str
    area: str
    subject: str = ""
    tenant: str = ""
    camera: str = ""
    detail: str = ""
    since_us: int = 0

    @property
    def key(self) -> tuple[str, ...]:
        """Stays the same while the failure lasts."""
        return self.kind, self.subject, self.tenant, self.camera


@dataclass(frozen=True, slots=True)
class _Episode:
    """Failures without a success between them; its times are monotonic."""

    report: FailureReport
    clock: Clock
    first_us: int
    end_us: float
    is_lasting: bool

    @property
    def is_over(self) -> bool:
        return self.clock.monotonic_us() >= self.end_us


_episodes: dict[tuple[str, ...], _Episode] = {}
_lock = threading.Lock()


class LastingFailure:
    """Something that can fail. Any thread may call it, and no method waits for anything.

    Objects with the same kind, subject, tenant and camera are the same failure.

    Args:
        kind: its name in `GET /v1/health`, by which the web UI chooses a title.
        area: the part of Health that shows it.
        subject: what fails, such as the name of a model.
        tenant: needed if it concerns one tenant, or if its texts name something of one.
        camera: the id of a camera of that tenant; then its users see the failure.
        after_s: it shows once it is reported again this long after the first time; 0 for at once.
        clock: for these times.
    """

    def __init__(
        self,
        kind: str,
        area: HealthArea,
        subject: str = "",
        *,
        tenant: str = "",
        camera: str = "",
        after_s: float = 60.0,
        clock: Clock | None = None,
    ) -> None:
        self._key = kind, subject, tenant, camera
        self._area = area
        self._after_us = after_s * SECOND_US
        self._clock = clock or SystemClock()

    def report(self, detail: str, *, valid_s: float = math.inf) -> None:
        """Note that it has failed now.

        Args:
            detail: the cause and the remedy.
            valid_s: it ends after this time without a further report, for work that may not be
                tried again.
        """
        (kind, subject, tenant, camera), now_us = self._key, self._clock.monotonic_us()
        with _lock:
            first_us, since_us = now_us, self._clock.wall_us()
            if (earlier := _episodes.get(self._key)) and not earlier.is_over:
                first_us, since_us = earlier.first_us, earlier.report.since_us
            report = FailureReport(
                kind=kind,
                area=self._area,
                subject=_shorten(subject, _MAX_SUBJECT_BYTES),
                tenant=tenant,
                camera=camera,
                detail=_shorten(detail, _MAX_DETAIL_BYTES),
                since_us=since_us,
            )
            end_us, is_lasting = now_us + valid_s * SECOND_US, now_us - first_us >= self._after_us
            _episodes[self._key] = _Episode(report, self._clock, first_us, end_us, is_lasting)

    def clear(self) -> None:
        """Note that it has worked, or is no longer wanted."""
        with _lock:
            _episodes.pop(self._key, None)

    def update(self, problem: str) -> None:
        """Report a problem that is checked regularly; an empty one clears it."""
        if problem:
            self.report(problem)
        else:
            self.clear()


def task_failure(task: str, area: HealthArea = "machines", *, tenant: str = "") -> LastingFailure:
    """The failure of background work, which has a name such as "storing the audit log"."""
    return LastingFailure(TASK_FAILING, area, task, tenant=tenant)


def describe_error(error: BaseException) -> str:
    """An error as Health shows it. The text of an unexpected one could hold anything."""
    if isinstance(error, KilocamError | OSError):
        return str(error) or type(error).__name__
    return f"{type(error).__name__}; the log has the traceback"


def current_failures() -> list[FailureReport]:
    """The lasting failures of this process. If there are too many, each kind keeps its oldest."""
    with _lock:
        for key in [key for key, each in _episodes.items() if each.is_over]:
            del _episodes[key]
        lasting = [each.report for each in _episodes.values() if each.is_lasting]
    counts, ranks = Counter[str](), {}
    for report in lasting:
        counts[report.kind] += 1
        ranks[report] = counts[report.kind]
    return sorted(ranks, key=ranks.__getitem__)[:MAX_FAILURES]


def _shorten(text: str, max_bytes: int) -> str:
    """One line of whole words: half of an address would hide its login from the redaction."""
    line = "".join(each if each.isprintable() else " " for each in text[: max_bytes + 1]).encode()
    if len(line) > max_bytes:
        line = line[:max_bytes].rpartition(b" ")[0] + b" ..."
    return " ".join(line.decode().split())
