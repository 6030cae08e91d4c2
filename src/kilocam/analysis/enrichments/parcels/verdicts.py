"""Decides from the pictures before and after a change whether a parcel was delivered or taken.

It needs no list of the parcels that lie there, so it also knows one that came before Kilocam.
"""

from collections.abc import Awaitable, Callable, Sequence
from dataclasses import dataclass
from itertools import combinations

import numpy as np

from kilocam.analysis.enrichments.lasting_changes.detector import LastingChange
from kilocam.analysis.enrichments.parcels.classifier import MIN_SCORE, ParcelClassifier
from kilocam.analysis.enrichments.parcels.places import has_clear_outline, outline_gain
from kilocam.core.types.geometry import Box
from kilocam.events.kinds.analysis_results import EmbeddingOutcome, Vector
from kilocam.events.kinds.event_attributes import DELIVERED, TAKEN

MAX_EMPTY_SCORE = 0.3
"""Up to this probability, a crop shows no parcel."""
SURE_GAIN = 1.5
"""An outline that grows or fades by this factor tells which of the pictures shows the thing."""
SAME_VIEW, SAME_PARCEL = 0.92, 0.9
"""The similarity of two crops with the same parcel: at one place, and on other ground."""

EmbedBox = Callable[[int, Box], Awaitable[EmbeddingOutcome]]
"""Embeds a box of the camera's picture at a time."""


@dataclass(frozen=True, slots=True, eq=False)
class ParcelVerdict:
    """A parcel that was `DELIVERED` or `TAKEN`."""

    place: LastingChange
    state: str
    score: float
    vector: Vector


async def judge_place(
    place: LastingChange, embed: EmbedBox, classifier: ParcelClassifier
) -> ParcelVerdict | None:
    """What has happened to a parcel at a place; None if nothing has."""
    gain = outline_gain(place)

    async def look(state: str) -> ParcelVerdict:
        crop = await embed(place.at_us if state == DELIVERED else place.before_us, place.box)
        return ParcelVerdict(place, state, classifier.score(crop), crop.vector)

    likely = await look(DELIVERED if gain >= 1 else TAKEN)
    if likely.score < MIN_SCORE and has_clear_outline(place, SURE_GAIN):
        return None  # another thing, even if it hides a parcel
    other = await look(TAKEN if gain >= 1 else DELIVERED)
    for full, empty in (likely, other), (other, likely):
        if full.score >= MIN_SCORE and empty.score <= MAX_EMPTY_SCORE:
            return full
    # Both may show one: a parcel was nudged, or lies on another.
    is_another = has_clear_outline(place) and _similarity(likely, other) < SAME_VIEW
    return likely if likely.score >= MIN_SCORE and is_another else None


def without_moves(verdicts: Sequence[ParcelVerdict]) -> list[ParcelVerdict]:
    """Leave out each parcel that went from one place to another at the same time."""
    moved: set[ParcelVerdict] = set()
    for pair in combinations(verdicts, 2):
        at_once = max(e.place.before_us for e in pair) < min(e.place.at_us for e in pair)
        is_opposite = pair[0].state != pair[1].state
        if at_once and is_opposite and moved.isdisjoint(pair) and _similarity(*pair) >= SAME_PARCEL:
            moved.update(pair)
    return [each for each in verdicts if each not in moved]


def _similarity(one: ParcelVerdict, other: ParcelVerdict) -> float:
    return float(np.dot(one.vector, other.vector))
