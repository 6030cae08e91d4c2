"""Drawn rules that concern several objects together: crowds and left objects. Pure functions.

Results are stored by minute. The hits of a minute depend only on positions in it and in a limited
time around it (`reach_us`). So a minute can be evaluated again at any time.
"""

from bisect import bisect_right
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from itertools import pairwise

from kilocam.core.types.camera_rules import Crowd, LeftObject, Rule, Zone
from kilocam.core.types.geometry import contains
from kilocam.core.units import MINUTE_US
from kilocam.events.rules.track_rules import RuleHit, has_label, rule_labels
from kilocam.events.rules.tracks import ObjectTrack, TrackPoint, join_tracks

GROUP_RULE_KINDS = ("crowd", "left_object")
MAX_UNSEEN_US = 65_000_000
"""Two positions of an object that are further apart in time belong to separate stays. Still objects
are reported every 30 s, and tracking continues for 60 s without a detection."""
_PERSON_HEIGHT_PER_WIDTH = 3
"""A person's height divided by the width; converts box heights to widths."""

Visit = tuple[int, int]


def reach_us(rule: Rule) -> tuple[int, int]:
    """How far before and after a minute the positions of objects affect a rule's hits in it."""
    seconds = rule.test.seconds if isinstance(rule.test, LeftObject) else 0.0
    return round(seconds * 1e6) + MAX_UNSEEN_US, MAX_UNSEEN_US


def affected_minutes(rule: Rule, from_us: int, to_us: int) -> range:
    """Start times of the minutes that positions in [from, to] affect."""
    before_us, after_us = reach_us(rule)
    first = (from_us - after_us) // MINUTE_US * MINUTE_US
    return range(first, to_us + before_us + 1, MINUTE_US)


def find_group_hits(
    tracks: Sequence[ObjectTrack], rule: Rule, zones: Mapping[str, Zone], minutes: range
) -> list[RuleHit]:
    """Find the hits in some minutes, sorted by time.

    `tracks` must contain all positions that affect these minutes. Each position counts by its own
    label.
    """
    test = rule.test
    if not isinstance(test, Crowd | LeftObject) or test.zone not in zones:
        return []
    zone, labels = zones[test.zone], rule_labels(rule)
    runs = [(track.event, run) for track in tracks for run in _stays(track, zone, labels)]
    if isinstance(test, Crowd):
        found = _crowds([run for _, run in runs], rule, test.count, minutes)
    else:
        found = _left_objects(runs, tracks, rule, test)
    hits = (h for h in found if h.at_us // MINUTE_US * MINUTE_US in minutes)
    return [hit for hit in hits if rule.schedule.holds(hit.at_us)]


def find_joined_group_hits(
    objects: Sequence[Sequence[ObjectTrack]], rule: Rule, zones: Mapping[str, Zone], minutes: range
) -> Iterator[RuleHit]:
    """Like `find_group_hits`, but an object may be split over several events.

    Each hit is assigned to the event that showed the object at the hit's time.
    """
    parts_of = {parts[0].event: parts for parts in objects}
    for hit in find_group_hits(list(map(join_tracks, objects)), rule, zones, minutes):
        parts = parts_of[hit.event] if hit.event else ()
        begun = [part.event for part in parts if part.points[0].at_us <= hit.at_us]
        yield replace(hit, event=begun[-1]) if begun else hit


def _stays(track: ObjectTrack, zone: Zone, labels: frozenset[str]) -> Iterator[list[TrackPoint]]:
    """Split a track into its stays in a zone: runs of consecutive positions inside it."""
    run: list[TrackPoint] = []
    for seen in track.points:
        inside = has_label(labels, seen.label) and contains(zone.polygon, seen.foot)
        if run and (not inside or seen.at_us - run[-1].at_us > MAX_UNSEEN_US):
            yield run
            run = []
        if inside:
            run.append(seen)
    if run:
        yield run


def _crowds(
    runs: Sequence[Sequence[TrackPoint]], rule: Rule, count: int, minutes: range
) -> Iterator[RuleHit]:
    """The hits of a crowd rule, at most one a minute.

    A hit's time is when `count` objects were first there together. Its value is their highest
    number.
    """
    stays = [(run[0].at_us, run[-1].at_us) for run in runs]
    for minute in minutes:
        here = [stay for stay in stays if stay[0] < minute + MINUTE_US and stay[1] >= minute]
        if len(here) < count:
            continue
        moments = sorted({max(from_us, minute) for from_us, _ in here})
        counts = [(sum(a <= at <= b for a, b in here), at) for at in moments]
        complete = [at for many, at in counts if many >= count]
        if complete:
            yield RuleHit(
                rule=rule.name,
                kind=rule.kind,
                version=rule.version,
                at_us=complete[0],
                event=None,
                value=float(max(many for many, _ in counts)),
            )


def _left_objects(
    runs: Iterable[tuple[str, Sequence[TrackPoint]]],
    tracks: Iterable[ObjectTrack],
    rule: Rule,
    test: LeftObject,
) -> Iterator[RuleHit]:
    wait_us = round(test.seconds * 1e6)
    people = [track for track in tracks if any(seen.label == "person" for seen in track.points)]
    for event, run in runs:
        near = [stay for person in people for stay in _times_near(person, run, test.reach)]
        for from_us, to_us in _times_alone((run[0].at_us, run[-1].at_us), near):
            if to_us - from_us >= wait_us:
                yield RuleHit(
                    rule=rule.name,
                    kind=rule.kind,
                    version=rule.version,
                    at_us=from_us + wait_us,
                    event=event,
                    label=run[0].label,
                )


def _times_near(person: ObjectTrack, thing: Sequence[TrackPoint], reach: float) -> Iterator[Visit]:
    """When a person was within reach of an object.

    The time between two positions of the person counts if either is within reach.
    """
    from_us, to_us = thing[0].at_us - MAX_UNSEEN_US, thing[-1].at_us + MAX_UNSEEN_US
    if person.points[-1].at_us < from_us or person.points[0].at_us > to_us:
        return
    times = [seen.at_us for seen in thing]
    points = [s for s in person.points if from_us <= s.at_us <= to_us and s.label == "person"]
    close = [
        _reaches(seen, thing[max(bisect_right(times, seen.at_us) - 1, 0)], reach) for seen in points
    ]
    for seen, is_close in zip(points, close, strict=True):
        if is_close:
            yield seen.at_us, seen.at_us
    for (one, other), either in zip(pairwise(points), pairwise(close), strict=True):
        if any(either) and other.at_us - one.at_us <= MAX_UNSEEN_US:
            yield one.at_us, other.at_us


def _reaches(person: TrackPoint, thing: TrackPoint, reach: float) -> bool:
    (x0, y0), (x1, y1), (_, _, w, h) = person.foot, thing.foot, person.box
    across, along = (x1 - x0) / max(w, 1e-6), (y1 - y0) / max(h / _PERSON_HEIGHT_PER_WIDTH, 1e-6)
    return across**2 + along**2 <= reach**2


def _times_alone(stay: Visit, near: Iterable[Visit]) -> Iterator[Visit]:
    """The parts of a stay without a person near."""
    from_us, end_us = stay
    for begin_us, until_us in sorted(near):
        if until_us < from_us:
            continue
        if begin_us > end_us:
            break
        if begin_us > from_us:
            yield from_us, begin_us
        from_us = max(from_us, until_us)
    if from_us <= end_us:
        yield from_us, end_us
