"""Finds the states of a box in recorded footage: it samples key frames, and bisects changes."""

from collections.abc import Awaitable, Callable, Iterable
from dataclasses import dataclass
from itertools import groupby, pairwise
from typing import NamedTuple

from kilocam.analysis.enrichments.lasting_changes.detector import SETTLE_US, LastingChangeDetector
from kilocam.analysis.enrichments.lasting_changes.obstacles import STILL_US
from kilocam.analysis.enrichments.states.box_reader import BoxReader
from kilocam.analysis.enrichments.states.engine import BoxViewTask
from kilocam.analysis.enrichments.states.interfaces import StatePeriodStorage
from kilocam.analysis.errors import FootageError
from kilocam.analysis.pictures import StoredPieces
from kilocam.core import MINUTE_US, SECOND_US, CameraKey, Span, uncovered_parts
from kilocam.core.types.geometry import Box
from kilocam.events.kinds.analysis_results import Contribution
from kilocam.events.visual_search.states.periods import StateSpan

STEP_US, QUIET_STEP_US = 15 * SECOND_US, 5 * MINUTE_US
"""Between two samples, and between two where analysis has seen no change."""
_PRECISION_US = SECOND_US


class _Sample(NamedTuple):
    at_us: int
    picture_us: int
    """The key frame before that time."""
    state: str | None = None
    score: float = 0.0


@dataclass(frozen=True, slots=True)
class FootageScan:
    """Of one box. A state that is shorter than `step_us` may be missed."""

    reader: BoxReader
    read_picture: Callable[[CameraKey, int], Awaitable[StoredPieces]]
    storage: StatePeriodStorage
    step_us: int = STEP_US

    async def find_states(self, part: Span) -> list[StateSpan]:
        """In order of time; what they leave out is unknown."""
        faults = await self.storage.faults(self.reader.key, part.start_us, part.end_us)
        return [s for each in uncovered_parts(part, faults) for s in await self._scan(each)]

    async def _scan(self, part: Span) -> list[StateSpan]:
        coarse = [await self._sample(at_us) for at_us in await self._sample_times(part)]
        samples, spans = coarse[:1], []
        for low, high in pairwise(coarse):
            samples += await self._bisect(low, high)
        for state, group in groupby(samples, lambda each: each.state):
            run = list(group)
            first, last = run[0], run[-1]
            if state is not None and last.picture_us - first.picture_us >= SETTLE_US:
                start_us = max(part.start_us, first.picture_us)
                spans.append(
                    StateSpan(state=state, start_us=start_us, end_us=last.at_us, score=first.score)
                )
        return spans

    async def _sample_times(self, part: Span) -> list[int]:
        start_us, end_us, step_us = part.start_us, part.end_us, self.step_us
        quiet = await self.storage.quiet_steps(self.reader.key, start_us, end_us, step_us)
        steps = range((start_us // step_us + 1) * step_us, end_us, step_us)
        inner = (at for at in steps if at % QUIET_STEP_US == 0 or not {at - step_us, at} <= quiet)
        return [start_us, *inner, end_us]

    async def _bisect(self, low: _Sample, high: _Sample) -> list[_Sample]:
        """The samples after `low`, up to `high`."""
        if low.state == high.state or high.picture_us - low.at_us <= _PRECISION_US:
            return [high]
        middle = await self._sample((low.at_us + high.picture_us) // 2)
        return [*await self._bisect(low, middle), *await self._bisect(middle, high)]

    async def _sample(self, at_us: int) -> _Sample:
        key, box, unknown = self.reader.key, self.reader.box.box, _Sample(at_us, at_us)
        if not (footage := await self.read_picture(key, at_us)):
            return unknown
        task = BoxViewTask(key=key, at_us=0, box=box, footage=footage, embeds=False)
        try:
            seen = await self.reader.view(task)
        except FootageError:
            return unknown
        picture_us = min(at_us, seen.at_us)
        objects = await self.storage.objects(key, seen.at_us - STILL_US, seen.at_us + SECOND_US)
        if is_hidden(box, seen.at_us, objects):
            return _Sample(at_us, picture_us)
        verdict = await self.reader.judge(task, seen)
        return _Sample(at_us, picture_us, verdict.state, verdict.score)


def is_hidden(box: Box, at_us: int, objects: Iterable[Contribution]) -> bool:
    """Whether stored objects are in front of a box, by the rule of live analysis."""
    detector = LastingChangeDetector()
    detector.update(None, at_us, objects)
    return detector.is_hidden(box)
