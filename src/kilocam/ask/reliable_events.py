"""Tells how far an answer can rely on an event.

Some events do not count as something that was seen. Others have a class that is too weak for a
plain "Yes", or that the detector confuses with another.
"""

import math
import re
from bisect import bisect_right
from collections import defaultdict
from collections.abc import Sequence
from dataclasses import replace
from itertools import accumulate

from kilocam.ask.plan import QuestionPlan
from kilocam.core.ids import EventSource
from kilocam.core.types.object_classes import (
    ANIMAL,
    CAMERA_GROUPS,
    KINDS,
    UNKNOWN,
    kind_of_label,
)
from kilocam.events.kinds.event_attributes import FACE_KNOWN, FACE_STRANGER
from kilocam.events.search.lexicon import CYCLIST
from kilocam.events.search.query_parser import stored_labels
from kilocam.events.types import Event
from kilocam.events.weak_classes import SURE_SCORES

_MARGIN_US = 5_000_000
_CAMERA_LABELS = {label: name for name, group in CAMERA_GROUPS.items() for label in group}
_FAULT_WORDS = {
    "frozen": "frozen", "covered": "covered", "focus": "out_of_focus", "blurred": "out_of_focus",
}  # fmt: skip
"""Words that ask for a fault. "Black" and "moved" are more often said of objects."""

_SURE_PERSON_IN_THE_DARK = 0.7
"""Without colours, detectors take a deer for a person."""


def countable_events(events: Sequence[Event], words: str, labels: Sequence[str]) -> list[Event]:
    """Without faults and states that are not asked for; what two detectors found counts once."""
    named = {_FAULT_WORDS.get(word) for word in re.findall("[a-z]+", words.lower())} | {*labels}
    events = [each for each in events if not each.state_box or each.label in labels]
    seen: dict[tuple[str, str], list[Event]] = defaultdict(list)
    for event in sorted(events, key=lambda each: each.start_us):
        if event.source is EventSource.ANALYSIS and not (event.text or event.is_foreign_speech):
            seen[event.camera, _CAMERA_LABELS.get(event.label, event.label)].append(event)
            if not event.still:
                seen[event.camera, "motion"].append(event)
    ends = {place: list(accumulate((e.end_us for e in of), max)) for place, of in seen.items()}

    def counts(event: Event) -> bool:
        if event.source is not EventSource.CAMERA:
            return not event.is_fault or event.label in named
        place = event.camera, event.label
        begun = bisect_right(seen[place], event.end_us + _MARGIN_US, key=lambda e: e.start_us)
        return not begun or ends[place][begun - 1] < event.start_us - _MARGIN_US

    return [event for event in events if counts(event)]


def without_heard_twice(events: Sequence[Event]) -> list[Event]:
    """Without the sounds that a signal reports too, as the button of a doorbell does."""
    signals = {(each.label, each.start_us // _MARGIN_US) for each in events}
    return [
        each
        for each in events
        if signals.isdisjoint((each.sound, each.start_us // _MARGIN_US + n) for n in (-1, 0, 1))
    ]


def is_doubtful(plan: QuestionPlan, event: Event) -> bool:
    """Whether only its picture can prove that a match has the class of the question."""
    if event.source is not EventSource.ANALYSIS or not event.shows_object or plan.plates:
        return False
    if event.face in (FACE_KNOWN, FACE_STRANGER):
        return False
    names = [each for each in plan.class_names if event.label in stored_labels([each])]
    if plan.labels == ("person",) and not event.colours:
        return event.score < _SURE_PERSON_IN_THE_DARK
    return event.score < min((SURE_SCORES.get(each, math.inf) for each in names), default=0)


def lookalike_labels(plan: QuestionPlan) -> tuple[str, ...]:
    """The labels under which the object of a plan for one class may be stored."""
    if plan.class_names == (CYCLIST,):
        return "bicycle", "motorcycle", "person", UNKNOWN
    kind = kind_of_label(plan.class_names[0]) if len(plan.class_names) == 1 else UNKNOWN
    if kind == UNKNOWN or kind not in KINDS:
        return ()
    return *CAMERA_GROUPS.get(kind, KINDS[kind]), UNKNOWN, *(["person"] if kind == ANIMAL else [])


def is_lookalike(plan: QuestionPlan, event: Event) -> bool:
    """Whether an event with one of these labels is worth a check: a sure person is no animal."""
    if event.label == "person" and {"person", CYCLIST}.isdisjoint(plan.labels):
        return is_doubtful(replace(plan, labels=("person",)), event)
    return event.shows_object
