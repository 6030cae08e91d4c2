"""The steps in which an operation runs all enrichments over stored footage of one camera.

Each call takes a state from the operation's checkpoint and returns the next one. It can be
interrupted and repeated. It raises only while the database is away.
"""

import asyncio
from collections import defaultdict
from collections.abc import Coroutine, Iterable, Mapping, Sequence
from copy import deepcopy
from dataclasses import asdict
from functools import partial
from typing import Any

from kilocam.analysis.analyst.corrections import CorrectionCache
from kilocam.analysis.analyst.enrichments import AUDIO
from kilocam.analysis.analyst.sounds import SOUNDS
from kilocam.analysis.analyst.state_history import StateHistory
from kilocam.analysis.detection.tracking.tracked_object import LOST_STILL_US
from kilocam.analysis.enrichments.audio.stored_audio import find_loud_parts, replay_audio
from kilocam.analysis.enrichments.declaration import Feed, PastWindows
from kilocam.analysis.enrichments.ocr.text_tracker import MAX_AGE_US, MAX_TEXTS
from kilocam.analysis.enrichments.replay import Replay, ReplayState
from kilocam.analysis.enrichments.runner import EnrichmentRunner
from kilocam.analysis.interfaces import AnalysisSummary
from kilocam.analysis.types import has_supported_audio
from kilocam.core import MINUTE_US, CameraKey, Span, merge_spans
from kilocam.core.background import cancel_tasks
from kilocam.core.database import TenantDatabase
from kilocam.events.backfill.skipped_windows import read_objects
from kilocam.events.kinds.stored_analysis import StoredAnalysis
from kilocam.events.store.past_enrichments import PastEnrichmentStore
from kilocam.fleet.watched_cameras import load_enrichment_switches
from kilocam.recording.log import Archive

STEP_US = 5 * MINUTE_US
_LOUDNESS = "loudness"
EnrichmentCheckpoint = Mapping[str, Any]
"""JSON; empty at the start."""
_States = defaultdict[str, ReplayState]


class StoredEnrichments:
    """One for each analyst. It uses the workers of live footage, so no model is loaded twice."""

    def __init__(
        self,
        database: TenantDatabase,
        archive: Archive,
        runner: EnrichmentRunner,
        history: StateHistory,
        corrections: CorrectionCache,
    ) -> None:
        self._database, self._archive, self._runner = database, archive, runner
        self._history, self._corrections = history, corrections
        self._store = PastEnrichmentStore(database)
        self._turns = defaultdict[object, asyncio.Lock](asyncio.Lock)

    async def needs_pictures(self, key: CameraKey) -> bool:
        """Whether `enrich_windows` needs the grey pictures of quiet times."""
        await self._corrections.of_camera(key)
        return bool(self._corrections.parcel_areas(key))

    async def disabled_of(self, key: CameraKey) -> frozenset[str]:
        """The labels of the events that a camera's footage does not get."""
        await self._corrections.of_camera(key)
        switched_off = await load_enrichment_switches(self._database, key.tenant)
        return switched_off.get(key.camera, frozenset()) | self._runner.disabled_of(key)

    def problems(self, checkpoint: EnrichmentCheckpoint) -> dict[str, str]:
        """Why results are missing, by enrichment."""
        return {name: e.problem for name, e in _load_states(checkpoint).items() if e.problem}

    async def enrich_windows(
        self,
        key: CameraKey,
        summaries: Sequence[AnalysisSummary],
        labels: frozenset[str] | None,
        checkpoint: EnrichmentCheckpoint,
    ) -> dict[str, Any]:
        """Run what selects from analysed pictures, over some minutes whose windows are stored."""
        states = _load_states(checkpoint)
        if summaries:
            at_us = summaries[0].window.start_us
            await self._corrections.of_camera(key)
            objects = await read_objects(self._database, key, at_us - LOST_STILL_US, at_us)
            texts = await self._store.load_texts(key, at_us - MAX_AGE_US, at_us, MAX_TEXTS)
            past = PastWindows(
                key=key, summaries=summaries, labels=labels, objects=objects, texts=texts
            )
            await _run_all(e.run_windows(past) for e in self._replays(key, states, "windows"))
        return {**checkpoint, "states": _dump_states(states)}

    async def read_texts(self, stored: StoredAnalysis) -> int:
        """Read the new text of changed windows between those of live analysis; returns CPU time."""
        if not (stored.windows and self._runner.loops["ocr"].is_on):
            return 0
        replay = self._replay(stored.key, "ocr", ReplayState())
        await replay.catch_up(stored)
        return replay.service.counts["cost_us"]

    async def enrich_time(
        self, key: CameraKey, spans: Sequence[Span], checkpoint: EnrichmentCheckpoint
    ) -> tuple[dict[str, Any], float]:
        """Run all others over the next minutes of some spans, after all their windows.

        Returns the checkpoint, and the share of the time that is done.
        """
        states, at_us = _load_states(checkpoint), checkpoint.get("at_us", 0)
        spans = merge_spans(spans)
        if (whole := next((each for each in spans if each.end_us > at_us), None)) is None:
            return dict(checkpoint), 1.0
        at_us = max(at_us, whole.start_us)
        part = Span(start_us=at_us, end_us=min(whole.end_us, at_us + STEP_US))
        await self._corrections.of_camera(key)
        await _run_all(
            [
                self._enrich_audio(key, whole, part, states),
                self._enrich_events(key, whole, part, states),
                *(
                    self._find_states(key, part, each)
                    for each in self._replays(key, states, "boxes")
                ),
            ]
        )
        left_us = sum(max(0, e.end_us - max(e.start_us, part.end_us)) for e in spans)
        done = 1 - left_us / max(1, sum(each.end_us - each.start_us for each in spans))
        return {"at_us": part.end_us, "states": _dump_states(states)}, done

    async def _enrich_events(
        self, key: CameraKey, whole: Span, part: Span, states: _States
    ) -> None:
        replays = self._replays(key, states, "events", "tracks")
        async for event in self._store.events(key, whole, part):
            await _run_all(each.run_event(event) for each in replays)

    async def _enrich_audio(self, key: CameraKey, whole: Span, part: Span, states: _States) -> None:
        replays = self._replays(key, states, "audio")
        sessions = await asyncio.to_thread(self._archive.sessions, key, part.start_us, part.end_us)
        if not replays or not any(map(has_supported_audio, sessions)):
            return
        search = self._replay(key, AUDIO, states[_LOUDNESS])
        assert search.enrichment.stored_workers is not None
        loud = await find_loud_parts(search, search.enrichment.stored_workers, key, part)
        await _run_all(replay_audio(each, key, whole, loud, part.end_us) for each in replays)
        if not (states[SOUNDS].is_stopped or search.state.problem):
            await self._store.note_sounds(key, part.start_us)

    async def _find_states(self, key: CameraKey, part: Span, replay: Replay) -> None:
        for box in self._corrections.state_boxes(key):
            await replay.attempt(partial(self._history.replay, replay, key, box, part))

    def _replays(self, key: CameraKey, states: _States, *feeds: Feed) -> list[Replay]:
        return [
            self._replay(key, name, states[name])
            for name, loop in self._runner.loops.items()
            if loop.enrichment.feed in feeds and loop.is_on and not states[name].is_stopped
        ]

    def _replay(self, key: CameraKey, name: str, state: ReplayState) -> Replay:
        loop = self._runner.loops[name]
        check_database = partial(load_enrichment_switches, self._database, key.tenant)
        return Replay(loop, state, self._turns[loop.enrichment.workers], check_database)


def _load_states(checkpoint: EnrichmentCheckpoint) -> _States:
    saved = deepcopy(checkpoint.get("states", {}))
    return defaultdict(ReplayState, {name: ReplayState(**each) for name, each in saved.items()})


def _dump_states(states: _States) -> dict[str, object]:
    return {name: asdict(each) for name, each in states.items() if each != ReplayState()}


async def _run_all(calls: Iterable[Coroutine[object, object, None]]) -> None:
    """Run them together. The first error ends all, and is raised without a group around it."""
    tasks = [asyncio.create_task(each) for each in calls]
    try:
        await asyncio.gather(*tasks)
    finally:
        await cancel_tasks(tasks)
