"""Finds successive events that show one object, so that drawn rules count it once.

After an outage the live analysis opens a second event for an object. Late windows then extend both
events until they meet. They are joined if place, kind and appearance fit where they meet, and no
picture shows both. These limits are narrower than the tracker's, so objects that it has told apart
stay apart. The result depends only on the stored contributions.
"""

from collections.abc import Collection, Iterable, Sequence
from itertools import pairwise, product
from math import hypot
from typing import NamedTuple

from kilocam.core import SECOND_US, CameraKey, group_values
from kilocam.core.database import Row, Transaction
from kilocam.core.database.named_queries import load_queries
from kilocam.core.types.geometry import Point, iou
from kilocam.core.types.object_classes import kind_of_label
from kilocam.events.kinds.appearances import SAME_APPEARANCE, appearance_distance
from kilocam.events.partitions import earliest_row_us
from kilocam.events.rules.tracks import TrackPoint

_SQL = load_queries("kilocam.events.rules")

MAX_GAP_S, MAX_STILL_GAP_S = 5, 60
"""Longest pause between two events of one moving object, and of one still object. A still object is
reported only every 30 s."""
MAX_OVERLAP_S = 15
"""Two events of one object may overlap by this time, as late windows may add to both in turn."""
_MIN_REACH, _REACH_PER_S = 0.5, 0.25
"""How far an object may be from its expected place, in its own heights: a base distance, and more
for each second of the pause."""
_MIN_STILL_OVERLAP = 0.6
_MAX_SIZE_RATIO = 1.6
_ASPECT = 16 / 9
"""The assumed shape of the picture, which is not stored. For a narrower one the limits are only
stricter."""
_COMPARED_APPEARANCES = 3


class _Link(NamedTuple):
    """A candidate for joining: event `later` may continue event `earlier`. The best sort first."""

    gap_us: int
    distance: float
    earlier: str
    later: str


async def find_chains(
    transaction: Transaction, key: CameraKey, events: Collection[str]
) -> list[list[str]]:
    """Group these events, and all that may continue or precede them, into chains.

    A chain lists the events that show one object, in order of time.
    """
    known, new, links = set(events), set(events), set[_Link]()
    while new:
        links |= await _find_links(transaction, key, sorted(new))
        new = {event for link in links for event in (link.earlier, link.later)} - known
        known |= new
    return _build_chains(known, links)


def _build_chains(events: set[str], links: Iterable[_Link]) -> list[list[str]]:
    """Join events by their best links. Each has at most one predecessor and one successor."""
    following: dict[str, str] = {}
    firsts = set(events)
    for link in sorted(links):
        if link.earlier not in following and link.later in firsts:
            following[link.earlier] = link.later
            firsts.remove(link.later)
    chains = [[first] for first in sorted(firsts)]
    for chain in chains:
        while chain[-1] in following:
            chain.append(following[chain[-1]])
    return chains


async def _find_links(transaction: Transaction, key: CameraKey, events: list[str]) -> set[_Link]:
    pairs = await transaction.fetch(
        _SQL["adjacent_events"],
        *key,
        events,
        earliest_row_us(events),
        MAX_GAP_S,
        MAX_STILL_GAP_S,
        MAX_OVERLAP_S,
    )
    if not pairs:
        return set()
    ends = [((row["earlier"], row["end_us"]), (row["later"], row["start_us"])) for row in pairs]
    ids, times = map(list, zip(*{end for pair in ends for end in pair}, strict=True))
    rows = await transaction.fetch(_SQL["sights_around"], *key, ids, times, MAX_OVERLAP_S)
    parts = group_values(((row["event"], row["at_us"]), row) for row in rows)
    return {link for tail, head in ends if (link := _link(parts[tail], parts[head]))}


def _link(tail: Sequence[Row], head: Sequence[Row]) -> _Link | None:
    """The link from the last contributions of an event to the first ones of another, if any."""
    if not (tail and head and _look_alike(tail, head)):
        return None
    merged = sorted(
        (
            (TrackPoint(at_us, (box[0], box[1], box[2], box[3]), row["label"]), row)
            for row in (*tail, *head)
            for at_us, _, box in row["sights"]
        ),
        key=lambda each: each[0].at_us,
    )
    points, links = [point for point, _ in merged], []
    for index, ((one, row), (other, next_row)) in enumerate(pairwise(merged)):
        if row["event"] != next_row["event"]:
            if not _may_follow(points, index, is_still=row["still"]):
                return None
            step = other.at_us - one.at_us, _distance(one.foot, other)
            links.append(_Link(*step, tail[0]["event"], head[0]["event"]))
    return min(links)


def _look_alike(tail: Sequence[Row], head: Sequence[Row]) -> bool:
    kinds = {kind_of_label(row["label"]) for row in (tail[-1], head[0])}
    last, first = ([row["appearance"] for row in e if row["appearance"]] for e in (tail, head))
    pairs = product(last[-_COMPARED_APPEARANCES:], first[:_COMPARED_APPEARANCES])
    return len(kinds) == 1 and any(appearance_distance(*e) <= SAME_APPEARANCE for e in pairs)


def _may_follow(points: Sequence[TrackPoint], index: int, *, is_still: bool) -> bool:
    """Whether the position after `index` can be of the same object as that at `index`."""
    one, other = points[index : index + 2]
    gap_s, heights = (other.at_us - one.at_us) / SECOND_US, (one.box[3], other.box[3])
    if not gap_s or max(heights) > _MAX_SIZE_RATIO * min(heights):
        return False
    if is_still and iou(one.box, other.box) >= _MIN_STILL_OVERLAP:
        return gap_s <= MAX_STILL_GAP_S
    distances = [_distance(one.foot, other)]
    if index > 0:
        distances.append(_distance(_extrapolate(points[index - 1], one, other.at_us), other))
    if index + 2 < len(points):
        distances.append(_distance(_extrapolate(points[index + 2], other, one.at_us), one))
    return gap_s <= MAX_GAP_S and min(distances) <= _MIN_REACH + _REACH_PER_S * gap_s


def _extrapolate(far: TrackPoint, near: TrackPoint, at_us: int) -> Point:
    """Where the object's foot is at `at_us`, if it keeps its velocity from `far` to `near`."""
    (far_x, far_y), (x, y), elapsed_us = far.foot, near.foot, near.at_us - far.at_us
    share = (at_us - near.at_us) / elapsed_us if elapsed_us else 0.0
    return x + share * (x - far_x), y + share * (y - far_y)


def _distance(foot: Point, seen: TrackPoint) -> float:
    """The distance from a point to the object's foot, in heights of the object."""
    x, y = seen.foot
    return hypot((foot[0] - x) * _ASPECT, foot[1] - y) / max(seen.box[3], 1e-6)
