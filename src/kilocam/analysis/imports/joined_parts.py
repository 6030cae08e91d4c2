"""Joins the objects of a part to the stored events of the parts and files beside it."""

from bisect import bisect_left
from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from itertools import product

from kilocam.analysis.backfill.joined_events import is_same_object, rename_events
from kilocam.analysis.detection.pipeline import WindowFindings
from kilocam.analysis.detection.tracking.match_cost import HIDDEN_APPEARANCE
from kilocam.analysis.detection.tracking.tracked_object import (
    COVERED_US,
    HIDDEN_SHARE,
    REJOIN_US,
    SETTLED_US,
    STILL_OVERLAP,
)
from kilocam.analysis.imports.types import ImportOutcome
from kilocam.analysis.scheduling.types import WINDOW_US
from kilocam.analysis.types import event_id
from kilocam.core import MAX_BEFORE_ID_US, group_values, parse_timed_id
from kilocam.core.types.geometry import covered_share, intersection, iou
from kilocam.core.types.object_classes import THING_KINDS, kind_of_label
from kilocam.events.kinds.analysis_results import Contribution
from kilocam.events.kinds.appearances import appearance_distance

REACH_US = 300_000_000
"""An object that stands still may be missed for so long."""
_ByEvent = dict[str, list[Contribution]]


def join_events(
    outcome: ImportOutcome, stored: Sequence[Contribution]
) -> tuple[list[WindowFindings], dict[str, str]]:
    """The findings with their final ids, and the earlier event for each later one that they link.

    `stored` are the detections around the part, by time.
    """
    ids, merged = _match_events(outcome, stored)
    return [_with_final_ids(findings, ids) for findings, _ in outcome.analysed], merged


def _match_events(
    outcome: ImportOutcome, stored: Sequence[Contribution]
) -> tuple[dict[str, str], dict[str, str]]:
    """The stored event for each own one, and the earlier for each later one that they link."""
    found = [findings for findings, _ in outcome.analysed]
    own = group_by_event(each for findings in found for each in findings.objects)
    theirs, ids, merged = group_by_event(stored), dict[str, str](), dict[str, str]()
    for mine, other in (
        *_seen_twice(outcome.shared, stored),
        *_standing(own, theirs),
        *_staying(own, theirs, found),
    ):
        if mine not in own or other in merged or other in ids.values():
            continue
        if mine not in ids:
            if (parse_timed_id(other) or 0) - found[0].window.start_us <= MAX_BEFORE_ID_US:
                ids[mine] = other
        elif ids[mine] not in merged.values():
            first, last = sorted((ids[mine], other), key=lambda id_: theirs[id_][0].first_us)
            if theirs[first][-1].first_us < own[mine][0].first_us < theirs[last][0].first_us:
                ids[mine] = merged[last] = first
    return ids, merged


def _with_final_ids(findings: WindowFindings, ids: dict[str, str]) -> WindowFindings:
    """Adds the events that open. One that began in the overlap may have a neighbour's id."""
    window, new = findings.window, [e.event_id for e in findings.objects if e.event_id not in ids]
    opened = {id_: event_id(window.key, window.start_us, n, "import") for n, id_ in enumerate(new)}
    ids |= opened
    shown = {box.event_id for picture in findings.pictures for box in picture.boxes}
    findings = rename_events(findings, dict.fromkeys(shown, "") | ids)
    objects = (replace(e, opens=e.event_id in opened.values()) for e in findings.objects)
    return replace(findings, objects=tuple(objects))


def group_by_event(objects: Iterable[Contribution]) -> _ByEvent:
    """Contributions by the id of their event, in the given order."""
    return group_values((each.event_id, each) for each in objects)


def _seen_twice(
    shared: Sequence[Contribution], stored: Sequence[Contribution]
) -> list[tuple[str, str]]:
    """Events with equal boxes in the overlap, those with most windows first."""
    votes = Counter(
        (mine.event_id, other.event_id)
        for mine in reversed(shared)
        for other in stored
        if abs(mine.first_us - other.first_us) < WINDOW_US and is_same_object(mine, other)
    )
    return [pair for pair, _ in votes.most_common()]


def _standing(own: _ByEvent, stored: _ByEvent) -> Iterator[tuple[str, str]]:
    """Events of which one ends at rest where the other begins. They report only now and then."""
    for other, theirs in reversed(stored.items()):
        for mine, ours in own.items():
            # An event that was merged lies on both sides.
            at = bisect_left(theirs, ours[0].first_us, key=lambda each: each.first_us)
            before, after = theirs[max(at - 1, 0)], theirs[min(at, len(theirs) - 1)]
            if _stays(before, ours[0]) or _stays(ours[-1], after):
                yield mine, other


def _staying(
    own: _ByEvent, stored: _ByEvent, found: Sequence[WindowFindings]
) -> list[tuple[str, str]]:
    """People who stayed until a border of the part, and those who appear near them beyond it.

    The tracker of the later part does not know them. They are in its background, or behind others.
    """
    links = []
    for (mine, ours), (other, theirs) in product(own.items(), stored.items()):
        is_later = ours[0].first_us > theirs[0].first_us
        before, after = (theirs, ours) if is_later else (ours, theirs)
        border_us = found[0].window.start_us if is_later else found[-1].window.end_us
        if abs(before[-1].last_us - border_us) <= REJOIN_US and _may_stay(before, after[0]):
            links.append(
                (appearance_distance(before[-1].appearance, after[0].appearance), mine, other)
            )
    return [
        (mine, other) for distance, mine, other in sorted(links) if distance < HIDDEN_APPEARANCE
    ]


def _may_stay(before: Sequence[Contribution], after: Contribution) -> bool:
    last = before[-1]
    earlier = [e for each in before for e in each.boxes if e.at_us <= last.last_us - SETTLED_US]
    return (
        bool(earlier and last.appearance and after.appearance)
        and last.label == after.label == "person"
        and 0 < after.first_us - last.last_us <= COVERED_US
        and covered_share(earlier[-1].box, last.boxes[-1].box) >= HIDDEN_SHARE
        and intersection(last.boxes[-1].box, after.boxes[0].box) > 0
    )


def _stays(before: Contribution, after: Contribution) -> bool:
    kind = kind_of_label(before.label)
    return (
        before.still
        and (after.still or kind not in THING_KINDS)
        and kind == kind_of_label(after.label)
        and 0 < after.first_us - before.last_us <= REACH_US
        and iou(before.boxes[-1].box, after.boxes[0].box) >= STILL_OVERLAP
    )
