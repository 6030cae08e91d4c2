"""Leaves out the events that an answer must not count as something that was seen."""

import re
from bisect import bisect_right
from collections import defaultdict
from collections.abc import Sequence
from itertools import accumulate

from kilocam.core.ids import EventSource
from kilocam.core.types.object_classes import CAMERA_GROUPS
from kilocam.events.types import Event

_MARGIN_US = 5_000_000
_CAMERA_LABELS = {label: name for name, group in CAMERA_GROUPS.items() for label in group}
_FAULT_WORDS = {
    "frozen": "frozen", "covered": "covered", "focus": "out_of_focus", "blurred": "out_of_focus",
}  # fmt: skip
"""Words that ask for a fault. "Black" and "moved" are more often said of objects."""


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
