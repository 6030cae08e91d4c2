"""Knows where people, animals and moving vehicles hide a part of a camera's picture."""

from collections.abc import Iterable

from kilocam.core.types.geometry import Box
from kilocam.core.types.object_classes import ANIMAL, VEHICLE, kind_of_label
from kilocam.events.kinds.analysis_results import Contribution

MOVING_US = 3_000_000
"""An object hides its place for so long around a detection, because the detector misses some."""
STILL_US = 45_000_000
"""The same for somebody who stands still, and so is reported only every 30 s."""


class Obstacles:
    """Parked vehicles are scenery. So are bags and unknown things, which may be parcels."""

    def __init__(self) -> None:
        self._newest: dict[str, Contribution] = {}

    def update(self, objects: Iterable[Contribution], at_us: int) -> list[Box]:
        """Add contributions in order of time, and return what is hidden in a picture."""
        self._newest.update((each.event_id, each) for each in objects)
        self._newest = {id_: each for id_, each in self._newest.items() if _hides(each, at_us)}
        return [
            min(each.boxes, key=lambda box: abs(box.at_us - at_us)).box
            for each in self._newest.values()
        ]


def _hides(seen: Contribution, at_us: int) -> bool:
    kinds = ("person", ANIMAL) if seen.still else ("person", ANIMAL, VEHICLE, "cycle")
    reach_us = STILL_US if seen.still else MOVING_US
    return kind_of_label(seen.label) in kinds and at_us - seen.last_us <= reach_us
