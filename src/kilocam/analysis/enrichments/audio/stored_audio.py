"""Feeds the loud parts of stored audio to the services for speech and sounds."""

from collections.abc import Sequence
from dataclasses import dataclass
from functools import partial

from kilocam.analysis.enrichments.audio.camera_queue import (
    AudioQueueOptions,
    AudioRange,
    AudioRequest,
)
from kilocam.analysis.enrichments.audio.service import AudioService
from kilocam.analysis.enrichments.audio.types import LATE_US, LEAD_US, LoudnessOutcome, LoudnessTask
from kilocam.analysis.enrichments.declaration import TIMEOUT_S
from kilocam.analysis.enrichments.replay import Replay
from kilocam.analysis.interfaces import TaskWorkers
from kilocam.analysis.retry import read_footage
from kilocam.core import CameraKey, Span

_LENGTH_US = AudioQueueOptions().max_length_us
_FOLLOW_US = 6_000_000
"""Of a request that only asks whether a sound goes on."""


@dataclass(frozen=True, slots=True)
class LoudPart:
    """A time with sound, and the noise floor before it."""

    span: Span
    floor_db: float | None
    is_over: bool
    """Its end is known to be quiet. Otherwise the sound may go on."""


async def find_loud_parts(
    replay: Replay, workers: TaskWorkers[LoudnessTask, LoudnessOutcome], key: CameraKey, part: Span
) -> list[LoudPart]:
    """Search some minutes, with the footage of a replay. Its state keeps the noise floor."""
    found: list[LoudPart] = []

    async def feed() -> None:
        found.clear()
        floor_db, service = replay.state.memory.get("floor_db"), replay.service
        for from_us in range(part.start_us, part.end_us, _LENGTH_US):
            to_us = min(part.end_us, from_us + _LENGTH_US)
            footage = await read_footage(
                service.footage, key, from_us - LEAD_US, to_us + LATE_US, TIMEOUT_S
            )
            task = LoudnessTask(
                key=key,
                from_us=from_us,
                to_us=to_us,
                last=False,
                floor_db=floor_db,
                footage=footage,
            )
            outcome = await replay.in_turn(partial(service.compute, workers, task))
            if outcome.loud is not None:
                found.append(LoudPart(outcome.loud, floor_db, outcome.loud.end_us <= to_us))
            floor_db = outcome.floor_db
        replay.state.memory["floor_db"] = floor_db

    await replay.attempt(feed)
    return found


async def replay_audio(
    replay: Replay, key: CameraKey, whole: Span, parts: Sequence[LoudPart], step_end_us: int
) -> None:
    """Analyse some parts of a recording.

    A sentence may go on beyond them, to its end. A sound is followed up to `step_end_us`.
    """

    async def feed() -> None:
        memory, service = replay.state.memory, replay.service
        assert isinstance(service, AudioService)
        until_us = max(whole.start_us, memory.get("until_us", 0))
        heard = AudioRange(key, whole.start_us, until_us, whole.end_us)
        lasting = frozenset(memory.get("lasting", ()) if until_us > whole.start_us else ())

        async def hear(to_us: int, floor_db: float | None, *, last: bool) -> None:
            nonlocal lasting
            from_us = heard.until_us
            request = AudioRequest(
                audio_range=heard,
                from_us=from_us,
                to_us=to_us,
                last=last,
                floor_db=floor_db,
                is_stored=True,
                lasting=lasting,
            )
            await replay.process(request)
            if last or heard.until_us <= from_us:
                heard.until_us = to_us
            lasting = service.lasting_sounds(key, heard.until_us)

        async def follow(end_us: int) -> None:
            while lasting and heard.until_us < end_us and not replay.state.is_stopped:
                await hear(min(end_us, heard.until_us + _FOLLOW_US), 0.0, last=True)

        for part in parts:
            await follow(part.span.start_us)
            heard.until_us = max(heard.until_us, part.span.start_us)
            end_us = min(part.span.end_us, whole.end_us)
            limit_us = end_us if part.is_over else whole.end_us
            while heard.until_us < end_us and not replay.state.is_stopped:
                to_us = min(limit_us, heard.until_us + _LENGTH_US)
                await hear(to_us, part.floor_db, last=to_us == limit_us)
        await follow(step_end_us)
        memory.update(until_us=heard.until_us, lasting=sorted(lasting))

    if parts or replay.state.memory.get("lasting"):
        await replay.attempt(feed)
