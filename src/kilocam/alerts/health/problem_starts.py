"""Remembers when each problem began if its report has no time, also across restarts."""

from collections.abc import Sequence
from dataclasses import replace

from kilocam.alerts.notifications.problems.findings import UNCHECKED, HealthFinding
from kilocam.core import MINUTE_US, Clock
from kilocam.fleet import Document, DocumentStore

_SETTLING_US = 15 * MINUTE_US
"""Stored starts are kept for this time after a restart, even if their problems are not found: the
forecast for the disks needs minutes until it warns again."""


class _StoredStarts(Document):
    """The stored start of each problem in one area, by the problem's key; the id is the area."""

    KIND = "problem starts"

    since_us: dict[str, int]


class ProblemStarts:
    """The start times of one tenant's problems in one area. Only `save` needs the database."""

    def __init__(self, tenant: str, area: str, clock: Clock) -> None:
        self._tenant = tenant
        self._area = area
        self._clock = clock
        self._settled_us = clock.monotonic_us() + _SETTLING_US
        self._present: dict[str, int] = {}
        self._earlier: dict[str, int] = {}
        """The starts stored before the restart, of problems that have not been found again yet."""
        self._saved: dict[str, int] | None = None

    def date(self, findings: Sequence[HealthFinding]) -> list[HealthFinding]:
        """Give each finding its start time, and forget problems that are gone and not unchecked."""
        now_us, known = self._clock.wall_us(), self._present | self._earlier
        dated = [replace(e, since_us=e.since_us or known.get(e.key, now_us)) for e in findings]
        found = {each.key: each.since_us or now_us for each in dated if each.is_problem}
        unchecked = {each.camera for each in findings if each.kind == UNCHECKED}
        self._present = {
            key: us for key, us in self._present.items() if unchecked & {"", key.split("/")[1]}
        } | found
        self._earlier = {key: us for key, us in self._earlier.items() if key not in found}
        return [
            replace(each, kind=UNCHECKED)
            if each.usual_for_us and now_us - found[each.key] < each.usual_for_us
            else each
            for each in dated
        ]

    async def save(self, documents: DocumentStore) -> None:
        """Read the stored starts once, and store changes."""
        if self._saved is None:
            empty = _StoredStarts(id=self._area, since_us={})
            self._earlier = self._saved = (await documents.get_or(self._tenant, empty)).since_us
        elif self._clock.monotonic_us() > self._settled_us:
            self._earlier = {}
        if (starts := self._present | self._earlier) != self._saved:
            await documents.put(self._tenant, _StoredStarts(id=self._area, since_us=starts))
            self._saved = starts
