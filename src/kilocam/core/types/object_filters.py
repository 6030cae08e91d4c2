"""The least score and size from which the objects of a camera get events, by class."""

from collections.abc import Mapping
from dataclasses import dataclass, field

from kilocam.core.types.geometry import Box
from kilocam.core.types.object_classes import OBJECT_GROUPS, kind_of_label


@dataclass(frozen=True, slots=True)
class ObjectFilters:
    """By class or group. An area is a share of the picture."""

    min_score: Mapping[str, float] = field(default_factory=dict)
    min_area: Mapping[str, float] = field(default_factory=dict)

    def __bool__(self) -> bool:
        return bool(self.min_score or self.min_area)

    def limits_of(self, label: str) -> tuple[float, float]:
        """The least score and area. The class wins over its kind, and that over other groups."""
        names = [label, kind_of_label(label), *(n for n, e in OBJECT_GROUPS.items() if label in e)]
        score, area = (
            next((limits[name] for name in names if name in limits), 0.0)
            for limits in (self.min_score, self.min_area)
        )
        return score, area

    def admits(self, label: str, score: float, box: Box) -> bool:
        """Whether one box is enough for an event."""
        min_score, min_area = self.limits_of(label)
        return score >= min_score and box[2] * box[3] >= min_area


NO_FILTERS = ObjectFilters()
