"""Remembers fixtures: parts of a scene that the detector takes for people or animals.

Balloons look like the background until a gust moves them. Then only this memory keeps them from
opening an event.
"""

from collections.abc import Sequence
from typing import NamedTuple

from kilocam.core import Detection
from kilocam.core.types.geometry import Box, iou

MEMORY_US = 120_000_000
MAX_FIXTURES = 8
SAME_PLACE = 0.4
CLEARER = 0.2
"""A detection whose score exceeds the fixture's by this is a real object in front of it."""


class Fixture(NamedTuple):
    """A detection whose place looked like the background."""

    box: Box
    score: float
    at_us: int


def learn_fixtures(
    known: Sequence[Fixture], scenery: Sequence[Detection], at_us: int
) -> list[Fixture]:
    """Add a picture's `scenery` detections to the fixtures, and drop old ones; newest first."""
    new = [Fixture(each.box, each.score, at_us) for each in scenery]
    old = (each for each in known if abs(at_us - each.at_us) <= MEMORY_US)
    return [*new, *(e for e in old if all(iou(e.box, n.box) < 0.7 for n in new))][:MAX_FIXTURES]


def is_fixture(known: Sequence[Fixture], found: Detection) -> bool:
    """Whether a detection lies at a known fixture, and has no clearly higher score than that."""
    return any(
        iou(each.box, found.box) >= SAME_PLACE and found.score < each.score + CLEARER
        for each in known
    )
