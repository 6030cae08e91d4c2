"""Decides which picture of which unknown thing gets the next second opinion. Pure."""

from collections import Counter
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field

from kilocam.analysis.enrichments.second_detector.camera_queue import MAX_WAIT_US
from kilocam.analysis.enrichments.second_detector.class_votes import ClassVotes
from kilocam.analysis.enrichments.work_queue import WorkQueue
from kilocam.core import CameraKey, Window
from kilocam.core.types.object_classes import UNKNOWN
from kilocam.events.kinds.analysis_results import Contribution, TimedBox

PAUSES_US = (0, 300_000, 600_000, 1_500_000, 3_000_000, 6_000_000)
"""For each opinion on an event, the least time from its picture to those of the earlier ones.
Pictures that are nearly the same would repeat a mistake."""
MAX_BOXES = 32
MAX_EVENTS = 1000
FORGET_US = 60_000_000


@dataclass(slots=True, kw_only=True)
class UnknownEvent:
    """An event of the class `unknown`, with its newest window and contribution."""

    window: Window
    contribution: Contribution
    seen_us: int
    """When that arrived, on the monotonic clock."""
    boxes: dict[int, TimedBox] = field(default_factory=dict)
    """The newest ones, by time."""
    examined_us: list[int] = field(default_factory=list)
    votes: ClassVotes = field(default_factory=ClassVotes)
    is_named: bool = False
    """By the votes, or by live analysis."""
    neighbours: Sequence[Contribution] = ()
    """Stored events of its time, if live analysis may have forgotten them."""

    @property
    def key(self) -> CameraKey:
        """The camera."""
        return self.window.key

    def next_box(self) -> TimedBox | None:
        """The best picture that may get an opinion."""
        if self.is_named or len(self.examined_us) == len(PAUSES_US):
            return None
        pause_us = PAUSES_US[len(self.examined_us)]
        boxes = (
            each
            for each in self.boxes.values()
            if all(abs(each.at_us - at_us) >= pause_us for at_us in self.examined_us)
        )
        return max(boxes, key=lambda e: (e.quality, e.box[2] * e.box[3]), default=None)


@dataclass(frozen=True, slots=True)
class OpinionRequest:
    """One picture of an unknown thing."""

    event: UnknownEvent
    box: TimedBox

    @property
    def key(self) -> CameraKey:
        """The camera."""
        return self.event.key


class UnknownQueue(WorkQueue[UnknownEvent]):
    """The unknown things of the last minute; when it is full, further ones get no opinion."""

    def __init__(self) -> None:
        super().__init__(
            Counter(), lambda e: e.contribution.event_id, has_work=lambda e: bool(e.next_box())
        )

    def add(
        self,
        window: Window,
        objects: Iterable[Contribution],
        now_us: int,
        neighbours: Sequence[Contribution] = (),
    ) -> bool:
        """Add the contributions of an analysis; returns whether one of them lacks a class."""
        is_new = False
        for each in objects:
            event = self.get(window.key, each.event_id)
            if event is None:
                if each.label != UNKNOWN or len(self) >= MAX_EVENTS:
                    continue
                event = UnknownEvent(
                    window=window, contribution=each, seen_us=now_us, neighbours=neighbours
                )
                self.put(event, now_us)
            event.window, event.contribution, event.seen_us = window, each, now_us
            event.is_named |= each.label != UNKNOWN
            boxes = event.boxes | {box.at_us: box for box in each.boxes}
            event.boxes = dict(sorted(boxes.items())[-MAX_BOXES:])
            is_new |= not event.is_named
        return is_new

    def take(self, now_us: int) -> OpinionRequest | None:
        """The next picture: of the event with the fewest opinions, and of those the oldest."""
        self.remove_where(lambda each: now_us - each.seen_us > FORGET_US)
        for event in sorted(self.ready(), key=lambda each: len(each.examined_us)):
            if now_us - event.seen_us <= MAX_WAIT_US and (box := event.next_box()):
                event.examined_us.append(box.at_us)
                return OpinionRequest(event, box)
        return None

    def is_unknown(self, event: UnknownEvent) -> bool:
        """Whether an event still lacks a class, and its camera is still this analyst's."""
        return self.get(event.key, event.contribution.event_id) is event and not event.is_named
