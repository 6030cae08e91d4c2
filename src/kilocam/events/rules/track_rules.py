"""Drawn rules that concern one tracked object: zones, lines, loitering and speed.

Pure functions over all positions of an object, sorted by time. The result does not depend on how
many parts the positions were stored in, or in which order.
"""

from bisect import bisect_right
from collections import Counter
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from itertools import pairwise
from math import hypot
from statistics import median

from kilocam.core.types.camera_rules import Line, Loitering, Rule, Speed, Zone
from kilocam.core.types.geometry import Point, contains
from kilocam.core.types.object_classes import PACKAGE, UNKNOWN
from kilocam.events.rules.line_crossing import line_crossings
from kilocam.events.rules.tracks import ObjectTrack, TrackPoint, join_tracks
from kilocam.events.search.query_parser import stored_labels

SPEED_SPAN_US = 4_000_000
"""Speed is measured over this time: long enough to average jitter, short enough for turns."""
MAX_POSITION_GAP_US = 5_000_000
"""Longest gap between positions in one speed measurement."""
MIN_POSITIONS = 4
"""Minimum number of positions for a speed. With fewer, two people whom the tracker confused look
like one fast person."""
FOOT_JITTER = 0.02
"""Standard deviation of the foot position, as a share of the box height."""
_STUDENT_T_95 = (4.30, 3.18, 2.78, 2.57, 2.45, 2.36, 2.31, 2.26, 2.23)
"""Student's t for 95 % and 2, 3, … degrees of freedom; the last value serves for all more."""
KMH_PER_METRE_PER_SECOND = 3.6
_COUNTED_ONLY_IF_NAMED = (UNKNOWN, PACKAGE)
"""Classes that a drawn rule counts only if it names them."""
CONTINUED_VISIT = -1
"""The `ordinal` of a zone hit that is neither counted nor listed, but gives its event the zone and
the stay. It marks the rest of a visit that an earlier event of the object began, and the visit of
an unknown thing."""


@dataclass(frozen=True, slots=True, kw_only=True)
class RuleHit:
    """One occasion on which an object or a group met a drawn rule, such as one line crossing."""

    rule: str
    kind: str
    version: int
    """Version of the rule."""
    at_us: int
    event: str | None
    """The object's event; None for group rules."""
    ordinal: int = 0
    """Index among the hits of this rule and event, sorted by time."""
    label: str = ""
    direction: str | None = None
    value: float | None = None
    """Seconds (zone, loitering), km/h (speed) or how many (crowd)."""
    uncertainty: float | None = None
    """95 % uncertainty of the value from box jitter; it does not include errors of the
    calibration."""


def rule_labels(rule: Rule) -> frozenset[str]:
    """The event labels that a drawn rule names; empty if it names none (see `has_label`)."""
    return frozenset(stored_labels(rule.classes))


def has_label(labels: frozenset[str], label: str) -> bool:
    """Whether a rule with these `labels` counts an object. An empty set means nearly all.

    Unknown things and parcels count only if they are named.
    """
    return label in labels if labels else label not in _COUNTED_ONLY_IF_NAMED


def zones_by_name(rules: Iterable[Rule]) -> Mapping[str, Zone]:
    """The camera's zones by name."""
    return {rule.name: rule.test for rule in rules if isinstance(rule.test, Zone)}


def find_hits(track: ObjectTrack, rule: Rule, zones: Mapping[str, Zone]) -> list[RuleHit]:
    """The hits of one object, sorted by time; none for group rules."""
    found = (hit for hit in _hits(track, rule, zones) if rule.schedule.holds(hit.at_us))
    if not has_label(rule_labels(rule), track.label):
        if (
            track.label in _COUNTED_ONLY_IF_NAMED
            and isinstance(rule.test, Zone)
            and rule.classes != {PACKAGE}
        ):
            # Its event gets the zone all the same, by visits that are not counted.
            return [replace(hit, ordinal=CONTINUED_VISIT) for hit in found]
        return []
    return [replace(hit, ordinal=ordinal) for ordinal, hit in enumerate(found)]


def find_joined_hits(
    parts: Sequence[ObjectTrack], rule: Rule, zones: Mapping[str, Zone]
) -> list[RuleHit]:
    """The hits of an object that spans several events; each goes to the event of its time."""
    if len(parts) == 1:
        return find_hits(parts[0], rule, zones)
    event_at = {seen.at_us: part.event for part in parts for seen in part.points}
    times, hits = sorted(event_at), []
    counts = Counter[str]()
    for hit in find_hits(join_tracks(parts), rule, zones):
        event = event_at[times[bisect_right(times, hit.at_us) - 1]]
        ordinal = hit.ordinal if hit.ordinal == CONTINUED_VISIT else counts[event]
        hits.append(replace(hit, event=event, ordinal=ordinal))
        counts[event] += 1
        if isinstance(rule.test, Zone):
            hits += _continued_visits(hit, (part for part in parts if part.event != event))
    return hits


def _continued_visits(visit: RuleHit, others: Iterable[ObjectTrack]) -> Iterator[RuleHit]:
    end_us = visit.at_us + round((visit.value or 0) * 1e6)
    for part in others:
        if times := [seen.at_us for seen in part.points if visit.at_us <= seen.at_us <= end_us]:
            yield replace(
                visit,
                event=part.event,
                at_us=times[0],
                ordinal=CONTINUED_VISIT,
                value=(times[-1] - times[0]) / 1e6,
            )


def _hits(track: ObjectTrack, rule: Rule, zones: Mapping[str, Zone]) -> Iterator[RuleHit]:
    match rule.test:
        case Zone() as zone:
            for visit in zone_visits(zone, track.points):
                yield _hit(track, rule, visit[0], value=(visit[1] - visit[0]) / 1e6)
        case Line() as line:
            for at_us, direction in line_crossings(line, track.points):
                yield _hit(track, rule, at_us, direction=direction)
        case Loitering(zone=name, seconds=seconds) if name in zones:
            for from_us, to_us in zone_visits(zones[name], track.points):
                if to_us - from_us >= seconds * 1e6:
                    at_us = from_us + round(seconds * 1e6)
                    yield _hit(track, rule, at_us, value=(to_us - from_us) / 1e6)
        case Speed() as test:
            if (fastest := measure_speed(test, track.points)) is not None:
                at_us, kmh, uncertainty = fastest
                if kmh - uncertainty > test.above_kmh:
                    yield _hit(track, rule, at_us, value=kmh, uncertainty=uncertainty)
        case _:
            return


def zone_visits(zone: Zone, points: Sequence[TrackPoint]) -> Iterator[tuple[int, int]]:
    """First and last time of each visit of an object to a zone.

    A visit begins when the foot is inside, and ends when it is clearly outside.
    """
    since = last = None
    for seen in points:
        inside = contains(zone.polygon, seen.foot)
        if since is None or last is None:
            if inside:
                since = last = seen.at_us
        elif inside or any(contains(zone.polygon, point) for point in seen.foot_tolerance()):
            last = seen.at_us
        else:
            yield since, last
            since = last = None
    if since is not None and last is not None:
        yield since, last


def measure_speed(test: Speed, points: Sequence[TrackPoint]) -> tuple[int, float, float] | None:
    """The highest speed that may exceed the limit: time, km/h and 95 % uncertainty.

    The speed is the median slope between all positions (Theil–Sen), which one wrong box does not
    change. The uncertainty is that of a regression line, so a jump makes it large. Only positions
    inside the calibrated area are used.
    """
    placed = [(seen, at) for seen in points if (at := _on_ground(test, seen.foot)) is not None]
    steps = [(0.0, 0.0), *(_step(one, other) for one, other in pairwise(placed))]
    best: tuple[int, float, float] | None = None
    start = 0
    for end in range(len(placed)):
        if end and placed[end][0].at_us - placed[end - 1][0].at_us > MAX_POSITION_GAP_US:
            start = end
        while placed[end][0].at_us - placed[start][0].at_us > SPEED_SPAN_US:
            start += 1
        # The median slope cannot exceed the steepest step, so most ranges can be skipped.
        most = hypot(
            *(
                max(step[axis] for step in steps[start + 1 : end + 1] or [(0.0, 0.0)])
                for axis in (0, 1)
            )
        )
        if end - start + 1 < MIN_POSITIONS or most * KMH_PER_METRE_PER_SECOND <= test.above_kmh:
            continue
        kmh, uncertainty = _speed(test, placed[start : end + 1])
        if best is None or kmh - uncertainty > best[1] - best[2]:
            middle_us = (placed[start][0].at_us + placed[end][0].at_us) // 2
            best = (middle_us, kmh, uncertainty)
    return best


def _step(one: tuple[TrackPoint, Point], other: tuple[TrackPoint, Point]) -> Point:
    """Speed between two positions, by axis."""
    seconds = (other[0].at_us - one[0].at_us) / 1e6
    return abs(other[1][0] - one[1][0]) / seconds, abs(other[1][1] - one[1][1]) / seconds


def _speed(test: Speed, placed: Sequence[tuple[TrackPoint, Point]]) -> tuple[float, float]:
    times = [(seen.at_us - placed[0][0].at_us) / 1e6 for seen, _ in placed]
    slopes, off = [], []
    for axis in (0, 1):
        places = [at[axis] for _, at in placed]
        slope = median(
            (places[j] - places[i]) / (times[j] - times[i])
            for j in range(len(times))
            for i in range(j)
        )
        rest = [place - slope * time for place, time in zip(places, times, strict=True)]
        middle = sum(rest) / len(rest)
        off.append(sum((each - middle) ** 2 for each in rest))
        slopes.append(slope)
    mean = sum(times) / len(times)
    spread = sum((time - mean) ** 2 for time in times)
    free = len(times) - 2
    sure = _STUDENT_T_95[min(free - 2, len(_STUDENT_T_95) - 1)] * (sum(off) / free) ** 0.5
    known = 2 * median(_jitter(test, seen, at) for seen, at in placed)
    return hypot(*slopes) * KMH_PER_METRE_PER_SECOND, max(
        sure, known
    ) / spread**0.5 * KMH_PER_METRE_PER_SECOND


def _jitter(test: Speed, seen: TrackPoint, at: Point) -> float:
    """The distance on the ground that corresponds to the jitter of a box."""
    x, y = seen.foot
    moved = test.plane.at((x, y + FOOT_JITTER * seen.box[3]))
    return hypot(moved[0] - at[0], moved[1] - at[1]) if moved else 0.0


def _on_ground(test: Speed, foot: Point) -> Point | None:
    return test.plane.at(foot) if contains(test.image, foot) else None


def _hit(
    track: ObjectTrack,
    rule: Rule,
    at_us: int,
    *,
    direction: str | None = None,
    value: float | None = None,
    uncertainty: float | None = None,
) -> RuleHit:
    return RuleHit(
        rule=rule.name,
        kind=rule.kind,
        version=rule.version,
        at_us=at_us,
        event=track.event,
        label=track.label,
        direction=direction,
        value=value,
        uncertainty=uncertainty,
    )
