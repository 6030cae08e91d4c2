"""Holds an event back until its object has the camera's least score and size in one picture.

Such an object is tracked like any other. So its track does not break, its motion is no unknown
thing, and stored events show what other filters would have done (`left_out` in
`events/corrections/queries.sql`).
"""

from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field, replace
from typing import override

from kilocam.analysis.detection.tracking.object_tracker import Tracker
from kilocam.core.types.object_classes import UNKNOWN
from kilocam.core.types.object_filters import NO_FILTERS, ObjectFilters
from kilocam.events.kinds.analysed_pictures import AnalysedPicture, JudgedBox, Verdict
from kilocam.events.kinds.analysis_results import Contribution


@dataclass
class FilteringTracker(Tracker):
    """An event opens in the window that admits it; an unknown thing must pass again as a class."""

    filters: ObjectFilters = NO_FILTERS
    admitted: dict[str, tuple[str, int]] = field(default_factory=dict)
    """By event: the label that has passed, or none yet, and the window in which it opened."""

    @override
    def adopt(self, known: Iterable[Contribution], at_us: int) -> None:
        """An event that another analysis has stored with a class has passed there."""
        super().adopt(known := tuple(known), at_us)
        kept = {e.event_id for e in self.tracks} - {e.event_id for e in known if e.label != UNKNOWN}
        self.admitted = {id_: each for id_, each in self.admitted.items() if id_ in kept}

    @override
    def findings(self) -> tuple[Contribution, ...]:
        return tuple(self._select(super().findings()))

    def explain(self, pictures: Iterable[AnalysedPicture]) -> list[AnalysedPicture]:
        """The pictures, in which the boxes of events that are held back have their own verdict."""
        passed = {each.event_id for each in self.findings()}
        held = {id_ for id_, (label, _) in self.admitted.items() if label in ("", UNKNOWN)} - passed

        def judge(box: JudgedBox) -> JudgedBox:
            is_held = box.event_id in held
            return box._replace(verdict=Verdict.FILTERED, event_id="") if is_held else box

        return [each._replace(boxes=tuple(map(judge, each.boxes))) for each in pictures]

    def _select(self, found: Iterable[Contribution]) -> Iterator[Contribution]:
        for each in found:
            if each.event_id not in self.admitted and not (each.opens and self.filters):
                yield each
                continue
            label, opened_us = self.admitted.setdefault(each.event_id, ("", 0))
            has_passed = label == each.label or label not in ("", UNKNOWN)
            if has_passed or any(
                self.filters.admits(each.label, e.score, e.box) for e in each.boxes
            ):
                opened_us = opened_us if label else self.window_us
                self.admitted[each.event_id] = each.label, opened_us
                yield replace(each, opens=opened_us == self.window_us)
