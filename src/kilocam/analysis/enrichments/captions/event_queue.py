"""Selects events for captions: new events with movement. Does no I/O.

The decision falls once, some seconds after the event opened, when a good picture is likely.
Events that have not moved by then are dropped: parked cars, shadows, a coat on a hook.
Each camera has at most one waiting event, the newest, and at most one caption a minute. Tenants
take turns, so that a busy camera or a large tenant does not block others.
"""

from collections import Counter
from dataclasses import dataclass

from kilocam.analysis.detection.tracking.object_tracker import MOVED_OVERLAP
from kilocam.analysis.enrichments.work_queue import WorkQueue
from kilocam.analysis.interfaces import AnalysisSummary
from kilocam.core import SECOND_US, CameraKey
from kilocam.core.cache import Cache
from kilocam.core.types.geometry import iou
from kilocam.core.types.object_classes import UNKNOWN, final_label
from kilocam.events.kinds.analysis_results import Contribution, TimedBox

_MAX_REMEMBERED = 10_000


@dataclass(frozen=True, slots=True, kw_only=True)
class CaptionQueueOptions:
    """Times and limits of the queue."""

    decide_after_us: int = 15 * SECOND_US
    """Time from the opening of an event to the decision."""
    interval_us: int = 60 * SECOND_US
    """Between two captions of one camera."""
    max_wait_us: int = 600 * SECOND_US
    """A selected event is dropped after this time."""
    max_new_events: int = 16
    """Undecided events of a camera. Further new events are dropped."""


@dataclass(frozen=True, slots=True, kw_only=True)
class CaptionRequest:
    """An event that waits for a caption, with its best picture so far."""

    key: CameraKey
    event_id: str
    label: str
    best: TimedBox
    queued_us: int
    first_seen_us: int = 0


@dataclass(slots=True)
class _NewEvent:
    """An event that is not decided yet."""

    key: CameraKey
    event_id: str
    first_seen_us: int
    label: str
    first: TimedBox
    best: TimedBox
    still: bool = False
    moved: bool = False

    def add(self, contribution: Contribution) -> None:
        self.label, self.still = final_label([self.label, contribution.label]), contribution.still
        self.best = max(self.best, contribution.best, key=lambda box: (box.quality, box.score))
        self.moved |= any(
            iou(self.first.box, each.box) < MOVED_OVERLAP for each in contribution.boxes
        )


class CaptionQueue:
    """New events of the cameras that this process owns. Times are monotonic.

    Events are counted as `met`, or `again` after `put_back`. They end as `unmoved`, `crowded`,
    `replaced`, `stale` or `taken`, unless their camera moves to another process.
    """

    def __init__(self, options: CaptionQueueOptions, counts: Counter[str]) -> None:
        self._options = options
        self._counts = counts
        self._new = WorkQueue[_NewEvent](counts, lambda each: each.event_id, added_as="")
        self._waiting = WorkQueue[CaptionRequest](counts, lambda _: None, added_as="")
        self.parts = self._new, self._waiting
        self._is_unknown = Cache[str, bool](_MAX_REMEMBERED)
        self._taken_us: dict[CameraKey, int] = {}
        self._served_us: dict[str, int] = {}
        """When an event was last taken, by tenant."""

    @property
    def idle(self) -> bool:
        """Whether the queue has no events."""
        return not any(self.parts)

    def add_summary(self, summary: AnalysisSummary, now_us: int) -> None:
        """Add the new events of an analysed window, and update known ones."""
        for contribution in summary.objects:
            if (known := self._new.get(summary.key, contribution.event_id)) is not None:
                known.add(contribution)
            elif contribution.label == UNKNOWN:  # it is new when it gets a class
                if contribution.opens:
                    self._is_unknown.put(contribution.event_id, True)
            elif contribution.opens or self._is_unknown.get(contribution.event_id):
                self._is_unknown.put(contribution.event_id, False)
                self.add_event(summary.key, contribution, now_us)

    def add_event(self, key: CameraKey, contribution: Contribution, now_us: int) -> None:
        """Add an event, which is decided some seconds later."""
        self._counts["met"] += 1
        if len(self._new.of(key)) >= self._options.max_new_events:
            self._counts["crowded"] += 1
            return
        event = _NewEvent(
            key=key,
            event_id=contribution.event_id,
            first_seen_us=now_us,
            label=contribution.label,
            first=contribution.boxes[0],
            best=contribution.best,
        )
        event.add(contribution)
        self._new.put(event, now_us)

    def choose(self, now_us: int) -> CaptionRequest | None:
        """Return the newest event of the tenant whose turn it is. It stays in the queue."""
        self._select_events(now_us)
        due_us = now_us - self._options.interval_us
        ready = [e for e in self._waiting.ready() if self._taken_us.get(e.key, due_us) <= due_us]
        if not ready:
            return None
        tenant = min(
            {each.key.tenant for each in ready}, key=lambda one: (self._served_us.get(one, -1), one)
        )
        theirs = (each for each in ready if each.key.tenant == tenant)
        return max(theirs, key=lambda each: (each.queued_us, each.event_id))

    def take(self, chosen: CaptionRequest, now_us: int) -> None:
        """Remove an event that `choose` returned."""
        self._waiting.remove(chosen, "taken")
        self._taken_us[chosen.key] = self._served_us[chosen.key.tenant] = now_us

    def put_back(self, taken: CaptionRequest) -> None:
        """Return an event to the queue, unless its camera has a newer one or has gone."""
        if not self._waiting.of(taken.key) and self._taken_us.pop(taken.key, None) is not None:
            self._waiting.put(taken, taken.first_seen_us)
            self._counts["again"] += 1

    def drop(self, partition: int) -> None:
        """Remove the cameras of a partition."""
        for part in self.parts:
            part.drop(partition)
        self._taken_us = {k: at for k, at in self._taken_us.items() if not k.is_in(partition)}

    def _select_events(self, now_us: int) -> None:
        opened_before_us = now_us - self._options.decide_after_us
        for event in [each for each in self._new if each.first_seen_us <= opened_before_us]:
            is_selected = event.moved and not event.still
            self._new.remove(event, "" if is_selected else "unmoved")
            if is_selected:
                request = CaptionRequest(
                    key=event.key,
                    event_id=event.event_id,
                    label=event.label,
                    best=event.best,
                    queued_us=now_us,
                    first_seen_us=event.first_seen_us,
                )
                self._waiting.put(request, event.first_seen_us)
        oldest_us = now_us - self._options.max_wait_us
        self._waiting.remove_where(lambda each: each.queued_us < oldest_us, "stale")
