"""Selects events for captions: new events with movement. Does no I/O.

The decision falls once, some seconds after the event opened, when a good picture is likely.
Events that have not moved by then are dropped: parked cars, shadows, a coat on a hook.
Each camera has at most one waiting event, the newest, and at most one caption a minute. Tenants
take turns, so that a busy camera or a large tenant does not block others.
"""

from collections import Counter
from dataclasses import dataclass, field

from kilocam.analysis.detection.tracking.object_tracker import MOVED_OVERLAP
from kilocam.analysis.interfaces import AnalysisSummary
from kilocam.core import CameraKey
from kilocam.core.cache import Cache
from kilocam.core.types.analysis_results import Contribution, TimedBox
from kilocam.core.types.geometry import iou
from kilocam.core.types.object_classes import UNKNOWN, final_label

_S = 1_000_000

_MAX_REMEMBERED = 10_000


@dataclass(frozen=True, slots=True, kw_only=True)
class CaptionQueueOptions:
    """Times and limits of the queue."""

    decide_after_us: int = 15 * _S
    """Time from the opening of an event to the decision."""
    interval_us: int = 60 * _S
    """Between two captions of one camera."""
    max_wait_us: int = 600 * _S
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


@dataclass(slots=True)
class _NewEvent:
    """An event that is not decided yet."""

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


@dataclass(slots=True)
class _Camera:
    new_events: dict[str, _NewEvent] = field(default_factory=dict)
    waiting: CaptionRequest | None = None
    last_taken_us: int | None = None

    def is_due(self, now_us: int, gap_us: int) -> bool:
        return self.last_taken_us is None or now_us - self.last_taken_us >= gap_us


class CaptionQueue:
    """New events of the cameras that this process owns. Times are monotonic.

    Events are counted as `met`, or `again` after `put_back`. They end as `unmoved`, `crowded`,
    `replaced`, `stale` or `taken`, unless their camera moves to another process.
    """

    def __init__(self, options: CaptionQueueOptions, counts: Counter[str]) -> None:
        self._options = options
        self._counts = counts
        self._cameras: dict[CameraKey, _Camera] = {}
        self._is_unknown = Cache[str, bool](_MAX_REMEMBERED)
        self._served_us: dict[str, int] = {}
        """When an event was last taken, by tenant."""

    @property
    def idle(self) -> bool:
        """Whether the queue has no events."""
        return not any(each.new_events or each.waiting for each in self._cameras.values())

    def add_summary(self, summary: AnalysisSummary, now_us: int) -> None:
        """Add the new events of an analysed window, and update known ones."""
        for contribution in summary.objects:
            camera = self._cameras.get(summary.key)
            if camera is None:
                camera = self._cameras[summary.key] = _Camera()
            if (known := camera.new_events.get(contribution.event_id)) is not None:
                known.add(contribution)
            elif contribution.label == UNKNOWN:  # it is new when it gets a class
                if contribution.opens:
                    self._is_unknown.put(contribution.event_id, True)
            elif contribution.opens or self._is_unknown.get(contribution.event_id):
                self._is_unknown.put(contribution.event_id, False)
                self._add_event(camera, contribution, now_us)

    def choose(self, now_us: int) -> CaptionRequest | None:
        """Return the newest event of the tenant whose turn it is. It stays in the queue."""
        ready: list[CaptionRequest] = []
        for key, camera in self._cameras.items():
            self._select_events(key, camera, now_us)
            if camera.waiting is not None and camera.is_due(now_us, self._options.interval_us):
                ready.append(camera.waiting)
        if not ready:
            return None
        tenant = min(
            {each.key.tenant for each in ready}, key=lambda one: (self._last_served_us(one), one)
        )
        theirs = (each for each in ready if each.key.tenant == tenant)
        return max(theirs, key=lambda each: (each.queued_us, each.event_id))

    def take(self, chosen: CaptionRequest, now_us: int) -> None:
        """Remove an event that `choose` returned."""
        camera = self._cameras[chosen.key]
        camera.waiting, camera.last_taken_us = None, now_us
        self._served_us[chosen.key.tenant] = now_us
        self._counts["taken"] += 1

    def put_back(self, taken: CaptionRequest) -> None:
        """Return an event to the queue, unless its camera has a newer one."""
        camera = self._cameras.get(taken.key)
        if camera is not None and camera.waiting is None:
            camera.waiting, camera.last_taken_us = taken, None
            self._counts["again"] += 1

    def drop(self, partition: int) -> None:
        """Remove the cameras of a partition."""
        for key in [key for key in self._cameras if key.is_in(partition)]:
            del self._cameras[key]

    def _last_served_us(self, tenant: str) -> int:
        return self._served_us.get(tenant, -1)

    def _add_event(self, camera: _Camera, contribution: Contribution, now_us: int) -> None:
        self._counts["met"] += 1
        if len(camera.new_events) >= self._options.max_new_events:
            self._counts["crowded"] += 1
            return
        event = _NewEvent(
            first_seen_us=now_us,
            label=contribution.label,
            first=contribution.boxes[0],
            best=contribution.best,
        )
        event.add(contribution)
        camera.new_events[contribution.event_id] = event

    def _select_events(self, key: CameraKey, camera: _Camera, now_us: int) -> None:
        opened_before_us = now_us - self._options.decide_after_us
        for event_id in [
            e for e, event in camera.new_events.items() if event.first_seen_us <= opened_before_us
        ]:
            event = camera.new_events.pop(event_id)
            if event.still or not event.moved:
                self._counts["unmoved"] += 1
                continue
            self._counts["replaced"] += camera.waiting is not None
            camera.waiting = CaptionRequest(
                key=key, event_id=event_id, label=event.label, best=event.best, queued_us=now_us
            )
        waiting = camera.waiting
        if waiting is not None and now_us - waiting.queued_us > self._options.max_wait_us:
            camera.waiting = None
            self._counts["stale"] += 1
