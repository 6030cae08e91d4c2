"""Holds an event back until its object reaches the camera's minimum score and size in one picture.

Until then the object is tracked like any other. So its track does not break, and its motion is not
reported as an unknown thing. Stored events also show what other filters would have done (`left_out`
in `events/corrections/queries.sql`).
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
    """A tracker that reports only the objects that have passed the camera's filters.

    An event opens in the window in which its object passes. An unknown thing must pass again once
    it gets a class.
    """

    filters: ObjectFilters = NO_FILTERS
    admitted: dict[str, tuple[str, int]] = field(default_factory=dict)
    """For each event id: the label that passed the filters (empty if none has yet), and the start
    of the window in which the event opened."""

    @override
    def adopt(self, known: Iterable[Contribution], at_us: int) -> None:
        """Take over events of other analyses; one that was stored with a class counts as passed."""
        super().adopt(known := tuple(known), at_us)
        kept = {e.event_id for e in self.tracks} - {e.event_id for e in known if e.label != UNKNOWN}
        self.admitted = {id_: each for id_, each in self.admitted.items() if id_ in kept}

    @override
    def findings(self) -> tuple[Contribution, ...]:
        return tuple(self._select(super().findings()))

    def explain(self, pictures: Iterable[AnalysedPicture]) -> list[AnalysedPicture]:
        """Return the pictures with the verdict `FILTERED` on the boxes of held-back events."""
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
