"""Runs all enrichments of an analyst, and makes up what an earlier analyst has left undone.

Each partition has a checkpoint for each enrichment: no window that was analysed before this time
still waits. The new owner of a partition offers the stored results since then again.
"""

import asyncio
import math
from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Protocol

from kilocam.analysis.enrichments.declaration import Enrichment
from kilocam.analysis.enrichments.enrichment_loop import EnrichmentLoop
from kilocam.analysis.interfaces import AnalysisSummary
from kilocam.analysis.retry import Retry
from kilocam.core import SECOND_US, CameraKey, Clock, Window
from kilocam.core.background import align_pause
from kilocam.core.machine.limits import CoreShares
from kilocam.events.kinds.analysis_results import Contribution
from kilocam.events.kinds.stored_analysis import MAX_AGE_US, StoredAnalysis

SAVE_S = 10.0
"""Between two writes of the checkpoints; one statement has all partitions."""
LOAD_AGAIN_S = 20.0
"""Windows from before a takeover may be analysed after it. They are loaded until none comes."""
MARGIN_US = 5 * SECOND_US
"""A window is stored, and offered to enrichments, within this time after its analysis."""
_UNKNOWN_US = 60 * SECOND_US
"""Without a checkpoint, so much time is made up."""
_FOLLOW_S = 1.0
_TIMEOUT_S = 30.0


class ProgressStorage(Protocol):
    """Implemented by `events.store.enrichment_progress.EnrichmentProgress`."""

    async def save(self, checkpoints: Mapping[int, Mapping[str, int]]) -> None:
        """Save the times of the enrichments, by partition."""

    async def load(self, partition: int) -> dict[str, int]:
        """The saved times of a partition, by enrichment."""

    async def load_analysis(
        self, partition: int, looked_us: int, before_us: int, away: dict[str, int]
    ) -> list[StoredAnalysis]:
        """What was analysed since `looked_us`, of footage before `before_us`; updates `away`."""


@dataclass(slots=True, kw_only=True)
class _Takeover:
    """A partition since this analyst has it."""

    at_us: int
    checkpoints: dict[str, int]
    loaded_us: int = 0
    """What was analysed before this time is loaded."""
    away: dict[str, int] = field(default_factory=dict)
    """The same for tenants whose database has not answered."""
    next_load_s: float = 0.0


class EnrichmentRunner:
    """An `AnalysisObserver`. Object detection never waits for it."""

    def __init__(self, enrichments: Sequence[Enrichment], models: Path, clock: Clock) -> None:
        self.loops = {each.name: EnrichmentLoop(each, models, clock) for each in enrichments}
        self.pools = {each.workers for each in enrichments if each.workers is not None}
        self.stored_pools = {e.stored_workers for e in enrichments if e.stored_workers is not None}
        self._clock = clock
        self._takeovers: dict[int, _Takeover] = {}

    @property
    def problem(self) -> str:
        """Why enrichments do not work; empty if all do."""
        failing = (each.enrichment for each in self.loops.values() if each.service.problem)
        return "; ".join(f"{each.title} stopped: {each.service.problem}" for each in failing)

    def problem_of(self, name: str) -> str:
        """Why one enrichment does not work; empty if it does, or is not declared."""
        return self.loops[name].service.problem if name in self.loops else ""

    def set_shares(self, shares: CoreShares) -> None:
        """Set the shares of this analyst."""
        for loop in self.loops.values():
            loop.shares = shares

    def on_analysed(self, summary: AnalysisSummary) -> None:
        """Offer a live window."""
        for loop in self.loops.values():
            loop.is_overloaded = summary.key_frames_only
            if loop.is_on:
                loop.service.on_analysed(summary)

    def needs_pictures(self, key: CameraKey) -> bool:
        """Whether no residual may replace the key frames of a camera."""
        return any(each.service.needs_pictures(key) for each in self.loops.values())

    def disabled_of(self, key: CameraKey) -> frozenset[str]:
        """The labels of events that a camera should get, but cannot now."""
        return frozenset[str]().union(*(e.service.disabled_of(key) for e in self.loops.values()))

    def add_objects(self, window: Window, objects: Sequence[Contribution]) -> None:
        """Offer the objects of a stored window."""
        for loop in self.loops.values():
            if objects and loop.is_on:
                loop.service.add_objects(window, objects)

    def dropped(self, partition: int) -> None:
        """Forget a partition whose lease has ended."""
        self._takeovers.pop(partition, None)
        for loop in self.loops.values():
            loop.drop(partition)

    async def run(self) -> None:
        """Run all enrichments until cancelled."""
        async with asyncio.TaskGroup() as tasks:
            for loop in self.loops.values():
                tasks.create_task(loop.run())

    async def follow_partitions(
        self, progress: ProgressStorage, partitions: Callable[[], Collection[int]]
    ) -> None:
        """Make up the work of each new partition, and save the checkpoints, until cancelled."""
        retry, saved_s, now_s = Retry(_TIMEOUT_S), -math.inf, asyncio.get_running_loop().time
        while True:
            for partition in list(partitions()):
                known = self._takeovers.get(partition)
                if partition in partitions() and not (known and now_s() < known.next_load_s):
                    await retry.attempt("making up enrichments", self._load(progress, partition))
            if self._takeovers and now_s() - saved_s >= SAVE_S:
                saved_s = now_s()
                checkpoints = {p: self._advance(p, each) for p, each in self._takeovers.items()}
                await retry.attempt("saving checkpoints", progress.save(checkpoints))
            await asyncio.sleep(align_pause(_FOLLOW_S))

    async def _load(self, progress: ProgressStorage, partition: int) -> None:
        now_us, now_s = self._clock.wall_us(), asyncio.get_running_loop().time()
        takeover = self._takeovers.setdefault(partition, _Takeover(at_us=now_us, checkpoints={}))
        if not takeover.checkpoints:
            saved, unknown_us = await progress.load(partition), takeover.at_us - _UNKNOWN_US
            takeover.checkpoints = {name: saved.get(name, unknown_us) for name in self.loops}
            for name in saved.keys() & self.loops.keys():
                self.loops[name].service.resume(partition, saved[name])
        since_us = max(takeover.loaded_us, min(takeover.checkpoints.values()))
        away = dict(takeover.away)
        cameras = await progress.load_analysis(partition, since_us, takeover.at_us, away)
        if self._takeovers.get(partition) is not takeover:
            return  # the lease has ended meanwhile
        for name, loop in self.loops.items():
            for camera in cameras:
                loop.add_missed(partition, camera.since(takeover.checkpoints[name]))
        takeover.away = away if now_us - takeover.at_us < MAX_AGE_US else {}
        is_last = takeover.loaded_us and not cameras and not takeover.away
        takeover.next_load_s = math.inf if is_last else now_s + LOAD_AGAIN_S
        takeover.loaded_us = now_us - MARGIN_US

    def _advance(self, partition: int, takeover: _Takeover) -> dict[str, int]:
        """The checkpoints of a partition. They stay while work is made up, for a second crash."""
        to_wall_us = self._clock.wall_us() - self._clock.monotonic_us()
        for name, loop in self.loops.items():
            finished_us = loop.finished_us(partition)
            if takeover.next_load_s == math.inf and finished_us is not None:
                takeover.checkpoints[name] = finished_us + to_wall_us - MARGIN_US
        return takeover.checkpoints
