"""The parts of an import: what a worker gets, and what it returns."""

import math
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from itertools import pairwise

from kilocam.analysis.detection.corrections import NO_CORRECTIONS, CameraCorrections
from kilocam.analysis.detection.pipeline import WindowFindings
from kilocam.analysis.interfaces import AnalysisSummary
from kilocam.core import CameraKey, Span, Window, merge_spans
from kilocam.events.kinds.analysis_results import Contribution, SkipReason

OVERLAP_US = 10_000_000
"""So much of a neighbour's footage is analysed too, to recognise its objects."""
SHORT_US = 120_000_000
"""A shorter film may never show its scene at rest, so all of it is watched."""
_MIN_PART_US, _MAX_PART_US, _PART_COUNT = 120_000_000, 300_000_000, 8
"""At each border, the tracker starts anew among those who stay, so there are few."""
_SHORT_PART_US = 40_000_000
"""For a stored checkpoint that has the number of a part, but not the length of the parts."""


@dataclass(frozen=True, slots=True)
class ImportPart:
    """The windows that begin in `span`, of the files that follow each other in `film`."""

    span: Span
    film: Span

    @property
    def is_last(self) -> bool:
        """Of its film."""
        return self.span.end_us == self.film.end_us

    @property
    def context(self) -> Span:
        """The time that is read."""
        end_us = self.span.end_us + OVERLAP_US
        return Span(start_us=self.span.start_us - OVERLAP_US, end_us=end_us)


def plan_parts(times: Iterable[Sequence[int]], *, are_long: bool = True) -> Iterator[ImportPart]:
    """Divide pairs of start and end. The parts do not depend on the machine, and so no event."""
    widened = (Span(start_us=a, end_us=b + OVERLAP_US) for a, b in times if a < b)
    for each in merge_spans(widened):
        film = Span(start_us=each.start_us, end_us=each.end_us - OVERLAP_US)
        length_us = film.end_us - film.start_us
        most = length_us // (_MIN_PART_US if are_long else _SHORT_PART_US)
        count = max(math.ceil(length_us / _MAX_PART_US), min(_PART_COUNT, most))
        borders = (film.start_us + length_us * n // count for n in range(count + 1))
        for start_us, end_us in pairwise(borders):
            yield ImportPart(Span(start_us=start_us, end_us=end_us), film)


@dataclass(frozen=True, slots=True, kw_only=True)
class ImportTask:
    """Input of the analysis of a part; the worker reads the footage."""

    key: CameraKey
    part: ImportPart
    labels: frozenset[str]
    corrections: CameraCorrections = NO_CORRECTIONS
    stored_us: frozenset[int] = frozenset()
    """The starts of the windows that have their result already."""
    stored: Sequence[Span] = ()
    """The time of those windows. After a correction of the time, they have other starts."""
    erased: Sequence[Span] = ()
    """The worker's machine may not know of these times yet."""
    needs_pictures: bool = False
    """An enrichment compares the quiet pictures after a change."""

    @property
    def what(self) -> str:
        """Camera and time, for error messages."""
        return f"camera {self.key}, imported footage from {self.part.span.start_us}"

    def is_due(self, window: Window) -> bool:
        """Whether the result of a window is to be stored."""
        span, at_us = self.part.span, window.start_us
        if any(e.start_us < window.end_us and at_us < e.end_us for e in self.erased):
            return False
        if any(e.start_us <= (at_us + window.end_us) // 2 < e.end_us for e in self.stored):
            return False
        return span.start_us <= at_us < span.end_us and at_us not in self.stored_us


@dataclass(frozen=True, slots=True, kw_only=True)
class ImportOutcome:
    """The windows that were due, in order of time. Ids of events hold only within the part."""

    analysed: Sequence[tuple[WindowFindings, AnalysisSummary]] = ()
    skipped: Sequence[tuple[Window, SkipReason]] = ()
    shared: Sequence[Contribution] = ()
    """The objects of all other windows, which a neighbour has seen too."""

    @property
    def windows(self) -> list[Window]:
        """The analysed and the skipped ones."""
        return [*(each.window for each, _ in self.analysed), *(each for each, _ in self.skipped)]
