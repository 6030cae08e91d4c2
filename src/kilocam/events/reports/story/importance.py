"""How much an event matters, and why. Review, summaries, the digest and alerts all rank by this.

Each reason has points. Judge an event as its reader may see it, so that no hidden face counts.
"""

import re
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, replace
from datetime import datetime, tzinfo

from kilocam.core.languages import translatable, translate
from kilocam.core.units import SECOND_US
from kilocam.events.kinds.event_attributes import FACE_KNOWN, FACE_STRANGER, TAKEN
from kilocam.events.kinds.sounds import ALARMING_SOUNDS
from kilocam.events.moves import is_parked_thing
from kilocam.events.reports.story.facts import (
    NO_PATH,
    EventWithPath,
    ObjectPath,
    StoryFacts,
    cut_path,
)
from kilocam.events.types import Event
from kilocam.events.weak_classes import sure_label

MIN_IMPORTANT = 2
NIGHT_HOURS = 22, 5
_REASONS = {
    "sound": (5, translatable("an alarming sound")),
    "small_hours": (3, translatable("in the small hours")),
    "night": (2, translatable("at night")),
    "stranger": (2, translatable("a stranger")),
    "stay_at_car": (2, translatable("a long stay beside a vehicle")),
    "stay_at_door": (2, translatable("a long stay at a door")),
    "loitering": (2, translatable("loitering")),
    "other_nights": (2, translatable("somebody came on another night too")),
    "returns": (2, translatable("several visits in the same colours within two hours")),
    "parcel": (2, translatable("a parcel was taken")),
    "alert": (2, translatable("an alert fired")),
    "rare_person": (2, translatable("people are rare here at this hour")),
    "rare": (1, translatable("rare here at this hour")),
    "usual": (-2, translatable("usual here at this hour")),
    "known": (-3, translatable("a known person")),
    "dismissed": (-2, translatable("similar events were dismissed")),
}
_STAY_US, _STAY_AT_NIGHT_US = 30 * SECOND_US, 10 * SECOND_US
_MIN_USUAL_EVENTS = 35
"""With this number of events at this hour in a week, people count as usual there. Somebody who
prowls each night stays below it."""
_MIN_WATCHED_DAYS = 5
_MIN_EARLIER_VISITS = 2
_MAX_OTHER_NIGHTS = 4
"""Visits on more other nights than this are no longer suspicious, but the habit of somebody who
lives or works there."""
_DOOR = re.compile(
    r"door|entr(?:ance|y|ada)|\bgate|porch|t(?:ü|ue?)r\b|eingang|\btor\b|puerta|port[oó]n",
    re.IGNORECASE,
)
"""Matches words for a door in the name of a camera or zone, because no model detects doors."""


@dataclass(frozen=True, slots=True)
class Importance:
    """The reasons that make an event more or less important; those that lower it come last."""

    reasons: tuple[str, ...] = ()

    @property
    def points(self) -> int:
        """The sum of the points of its reasons, and at least 0."""
        return max(0, sum(_REASONS[each][0] for each in self.reasons))

    @property
    def is_important(self) -> bool:
        """Whether the points reach `MIN_IMPORTANT`; otherwise the event is routine."""
        return self.points >= MIN_IMPORTANT

    def describe(self) -> list[str]:
        """The reasons in the current language."""
        return [translate(_REASONS[each][1]) for each in self.reasons]


def judge_importance(event: Event, path: ObjectPath, zone: tzinfo) -> Importance:
    """Judge an event. Reasons that lower its importance are given only if one has raised it."""
    found = {*_find_reasons(event, path, zone)}
    if all(_REASONS[each][0] < 0 for each in found):
        return Importance()
    return Importance(tuple(each for each in _REASONS if each in found))


def judge_incident(facts: StoryFacts, zone: tzinfo) -> Importance:
    """The importance of an incident is that of its most important event."""
    candidates = facts.candidates or [EventWithPath(each, NO_PATH) for each in facts.events]
    judged = (judge_importance(each.event, each.path, zone) for each in candidates)
    return max(judged, key=lambda each: (each.points, len(each.reasons)), default=Importance())


def list_candidates(facts: StoryFacts) -> list[Event]:
    """The events whose paths are needed: the main one, and those that may matter."""
    main, *others = *facts.events, *facts.recognised
    return [main, *(each for each in others if sure_label(each) and not is_parked_thing(each))]


def add_paths(facts: StoryFacts, paths: Mapping[str, ObjectPath]) -> StoryFacts:
    """Add to a story's facts the paths of its main event and of the other candidates."""
    found = {
        each.id: EventWithPath(each, cut_path(paths.get(each.id, NO_PATH), each))
        for each in list_candidates(facts)
    }
    return replace(facts, path=found[facts.events[0].id].path, candidates=tuple(found.values()))


def rank_event(event: Event, path: ObjectPath, zone: tzinfo) -> tuple[int, ...]:
    """A sort key: the most important first, then people, what is sure, and the newest."""
    points = judge_importance(event, path, zone).points
    return -points, *rank_subject(event), -event.start_us


def rank_subject(event: Event) -> tuple[bool, ...]:
    """A sort key for a story's subject: people first, then other sure, moving objects."""
    label = "" if is_parked_thing(event) else sure_label(event)
    is_object = bool(label) and event.shows_object
    return label != "person", not is_object, label != event.label, not event.shows_object


def _find_reasons(event: Event, path: ObjectPath, zone: tzinfo) -> Iterator[str]:
    around, label = path.surroundings, sure_label(event)
    is_rare = around.watched_days >= _MIN_WATCHED_DAYS and not around.usual_count
    # The alert may have been one for this face or plate.
    is_hidden = around.is_identified and not (event.face or event.plate)
    facts = {
        "sound": event.sound in ALARMING_SOUNDS,
        "parcel": event.state == TAKEN and not event.state_box,
        "stranger": event.face == FACE_STRANGER,
        "known": event.face == FACE_KNOWN,
        "alert": around.has_alert and not is_hidden,
        "dismissed": around.is_like_dismissed,
        "rare_person" if label == "person" else "rare": is_rare and label and not event.still,
    }
    yield from (name for name, holds in facts.items() if holds)
    if label == "person":
        yield from _find_person_reasons(event, path, zone)


def _find_person_reasons(event: Event, path: ObjectPath, zone: tzinfo) -> Iterator[str]:
    around, (dusk, dawn) = path.surroundings, NIGHT_HOURS
    hour = datetime.fromtimestamp(event.start_us // SECOND_US, zone).hour
    is_night, is_usual = not dawn <= hour < dusk, around.usual_count >= _MIN_USUAL_EVENTS
    if is_night:
        yield "small_hours" if hour < dawn else "night"
    if any(each.kind == "loitering" for each in path.hits):
        yield "loitering"
    elif event.end_us - event.start_us >= (_STAY_AT_NIGHT_US if is_night else _STAY_US):
        places = " ".join([event.camera.replace("_", " "), *(each.title for each in path.hits)])
        if around.is_beside_vehicle or _DOOR.search(places):
            yield "stay_at_car" if around.is_beside_vehicle else "stay_at_door"
    if is_usual:
        yield "usual"
    elif is_night and 0 < around.other_days <= _MAX_OTHER_NIGHTS:
        yield "other_nights"
    elif around.earlier_visits >= _MIN_EARLIER_VISITS:
        yield "returns"
