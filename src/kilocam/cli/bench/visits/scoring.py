"""Compares the events of a run with the labelled visits. Does no I/O; times are Unix seconds."""

import math
from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass

from kilocam.cli.bench.visits.labels import KIND_OF_CLASS, Area, LabelledFilm, LabelledVisit
from kilocam.core.types.geometry import Box
from kilocam.core.types.object_classes import UNKNOWN

SOON_S = 3.0
TIME_TOLERANCE_S = 1.5
"""An event may begin this number of seconds before or after its visit."""
PICTURE_TOLERANCE_S = 0.5
"""Among the visits that an event fits, those come first that had begun, with this tolerance."""
AREA_TOLERANCE = 0.08
SCENERY_TOLERANCE = 0.025
MAX_OVERRUN_S = 15.0
"""An event that lasts longer after its take sticks to the scenery. It also counts as false."""


@dataclass(frozen=True, slots=True, kw_only=True)
class ReceivedEvent:
    """The last version of an event."""

    film: str
    label: str
    box: Box
    start_s: float
    end_s: float
    received_s: float | None
    """When the client had it with its kind, as a person or as moving. None: it stayed parked."""

    @property
    def kind(self) -> str:
        """Empty for events that are no known objects."""
        return KIND_OF_CLASS.get(self.label, "")

    def lies_in(self, area: Area, margin: float = 0.0) -> bool:
        """Whether the middle of its box does."""
        return all(
            area[axis] - margin
            <= self.box[axis] + self.box[axis + 2] / 2
            <= area[axis + 2] + margin
            for axis in (0, 1)
        )


@dataclass(frozen=True, slots=True, kw_only=True)
class PlayedFilm:
    """A film with the start and the end of each of its takes."""

    labels: LabelledFilm
    takes: Sequence[tuple[float, float]]


@dataclass(frozen=True, slots=True, kw_only=True)
class VisitResult:
    """What one visit got."""

    film: str
    take: int
    """Counts from 1."""
    kind: str
    first_s: float
    """In the take."""
    event_count: int
    delay_s: float | None
    """None: it was missed."""
    has_unknown_event: bool
    """It was missed, but an event of an unknown thing shows it."""


@dataclass(frozen=True, slots=True, kw_only=True)
class VisitScore:
    """The result of a run."""

    visits: tuple[VisitResult, ...]
    false_events: tuple[ReceivedEvent, ...]
    stray_unknown_events: tuple[ReceivedEvent, ...]
    """Unknown things outside of visits."""
    other_events: dict[str, int]
    """Counts of texts, faults and so on, by class."""

    @property
    def delays_s(self) -> list[float]:
        """Of the visits that were found, the shortest first."""
        return sorted(each.delay_s for each in self.visits if each.delay_s is not None)

    def delay_s(self, share: float) -> float | None:
        """A percentile of the delays, by nearest rank."""
        delays = self.delays_s
        return delays[math.ceil(share * len(delays)) - 1] if delays else None


@dataclass(frozen=True, slots=True, eq=False)
class _Visit:
    """A labelled visit as it was played."""

    film: LabelledFilm
    take: int
    labels: LabelledVisit
    take_start_s: float
    take_end_s: float

    @property
    def start_s(self) -> float:
        return self.take_start_s + self.labels.first

    def overlaps(self, event: ReceivedEvent) -> bool:
        """Whether an event of any class begins at its time and lies at its place."""
        at_s, labels = event.start_s - self.take_start_s, self.labels
        return (
            event.film == self.film.name
            and labels.first - labels.early - TIME_TOLERANCE_S <= at_s
            and at_s <= labels.last + TIME_TOLERANCE_S
            and event.lies_in(labels.area, AREA_TOLERANCE)
        )

    def accepts(self, event: ReceivedEvent) -> bool:
        is_right = event.label == UNKNOWN or event.kind in (self.labels.kind, *self.labels.also)
        return is_right and self.overlaps(event) and not _is_scenery(event, self.film)

    def is_under_way(self, event: ReceivedEvent) -> bool:
        end_s = self.take_start_s + self.labels.last
        return self.start_s - PICTURE_TOLERANCE_S <= event.start_s <= end_s


def score_visits(
    films: Sequence[PlayedFilm], events: Sequence[ReceivedEvent], since_s: float
) -> VisitScore:
    """Score the events that had not ended at `since_s`."""
    played = [visit for film in films for visit in _played_visits(film)]
    required = [visit for visit in played if not visit.labels.optional]
    ignored = {
        film.labels.name: film.labels.ignore for film in films if not film.labels.counts_only
    }
    recent = [each for each in events if each.film in ignored and each.end_s >= since_s]
    received = [
        each
        for each in recent
        if each.received_s is not None and not any(map(each.lies_in, ignored[each.film]))
    ]
    received.sort(key=lambda each: each.received_s or 0)
    objects = [each for each in received if each.kind]
    unknown = [each for each in received if each.label == UNKNOWN]
    first_events = _assign(objects, required)
    repeats, false_events = _judge_others(objects, played, first_events)
    noticed = _assign(unknown, [visit for visit in required if visit not in first_events])
    return VisitScore(
        visits=tuple(
            _result(visit, first_events.get(visit), repeats[visit], is_noticed=visit in noticed)
            for visit in required
        ),
        false_events=tuple(false_events),
        stray_unknown_events=tuple(
            each for each in unknown if not any(visit.overlaps(each) for visit in played)
        ),
        other_events=dict(
            Counter(each.label for each in recent if not each.kind and each.label != UNKNOWN)
        ),
    )


def _played_visits(film: PlayedFilm) -> list[_Visit]:
    takes = zip(film.labels.takes, film.takes, strict=True)
    return [
        _Visit(film.labels, number, visit, *times)
        for number, (take, times) in enumerate(takes, 1)
        for visit in take.visits
    ]


def _is_scenery(event: ReceivedEvent, film: LabelledFilm) -> bool:
    return any(
        all(abs(ours - its) <= SCENERY_TOLERANCE for ours, its in zip(event.box, box, strict=True))
        for box in film.scenery
    )


def _assign(
    events: Sequence[ReceivedEvent], visits: Sequence[_Visit]
) -> dict[_Visit, ReceivedEvent]:
    """Give as many visits as possible an event of their own, earlier events first.

    This is Kuhn's algorithm: an event may push another one on to a further visit.
    """
    assigned: dict[_Visit, ReceivedEvent] = {}

    def find_visit(event: ReceivedEvent, excluded: set[_Visit]) -> bool:
        candidates = [visit for visit in visits if visit.accepts(event)]
        candidates.sort(
            key=lambda visit: (visit in assigned, not visit.is_under_way(event), visit.start_s)
        )
        for visit in candidates:
            if visit in excluded:
                continue
            excluded.add(visit)
            if visit not in assigned or find_visit(assigned[visit], excluded):
                assigned[visit] = event
                return True
        return False

    for event in events:
        find_visit(event, set())
    return assigned


def _judge_others(
    events: Sequence[ReceivedEvent],
    visits: Sequence[_Visit],
    first_events: dict[_Visit, ReceivedEvent],
) -> tuple[Counter[_Visit], list[ReceivedEvent]]:
    """The number of further events of each visit, and the false events."""
    repeats: Counter[_Visit] = Counter()
    false_events = []
    for event in events:
        nearby = [visit for visit in visits if visit.overlaps(event)]
        fitting = [visit for visit in nearby if visit.accepts(event)]
        is_carried = event.kind == "bag" and any(each.labels.kind == "person" for each in nearby)
        is_excused = is_carried or any(visit.labels.optional for visit in fitting)
        if any(event.end_s - visit.take_end_s > MAX_OVERRUN_S for visit in nearby):
            false_events.append(event)
        elif is_excused or any(event is each for each in first_events.values()):
            continue
        elif fitting:
            # The event of a bicycle does not repeat that of its rider.
            repeats.update([each for each in fitting if first_events[each].kind == event.kind][:1])
        else:
            false_events.append(event)
    return repeats, false_events


def _result(
    visit: _Visit, event: ReceivedEvent | None, repeat_count: int, *, is_noticed: bool
) -> VisitResult:
    received_s = event.received_s if event else None
    return VisitResult(
        film=visit.film.name,
        take=visit.take,
        kind=visit.labels.kind,
        first_s=visit.labels.first,
        event_count=(event is not None) + repeat_count,
        delay_s=None if received_s is None else round(max(0.0, received_s - visit.start_s), 2),
        has_unknown_event=is_noticed,
    )
