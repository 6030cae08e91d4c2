"""Feeds the loud parts of stored audio to the services for speech and sounds."""

from collections.abc import Sequence
from dataclasses import dataclass
from functools import partial

from kilocam.analysis.interfaces import TaskWorkers
from kilocam.analysis.retry import read_footage
from kilocam.core import CameraKey, Span
from kilocam.enrichments.audio.camera_queue import AudioQueueOptions, AudioRange, AudioRequest
from kilocam.enrichments.audio.types import LATE_US, LEAD_US, LoudnessOutcome, LoudnessTask
from kilocam.enrichments.declaration import TIMEOUT_S
from kilocam.enrichments.replay import Replay

_LENGTH_US = AudioQueueOptions().max_length_us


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
                key=key, from_us=from_us, to_us=to_us, last=False, floor_db=floor_db,
                footage=footage,
            )  # fmt: skip
            outcome = await replay.in_turn(partial(service.compute, workers, task))
            if outcome.loud is not None:
                found.append(LoudPart(outcome.loud, floor_db, outcome.loud.end_us <= to_us))
            floor_db = outcome.floor_db
        replay.state.memory["floor_db"] = floor_db

    await replay.attempt(feed)
    return found


async def replay_audio(
    replay: Replay, key: CameraKey, whole: Span, parts: Sequence[LoudPart]
) -> None:
    """Analyse some parts of a recording. A sentence may go on beyond them, to its end."""

    async def feed() -> None:
        until_us = max(whole.start_us, replay.state.memory.get("until_us", 0))
        heard = AudioRange(key, whole.start_us, until_us, whole.end_us)
        for part in parts:
            heard.until_us = max(heard.until_us, part.span.start_us)
            end_us = min(part.span.end_us, whole.end_us)
            limit_us = end_us if part.is_over else whole.end_us
            while heard.until_us < end_us and not replay.state.is_stopped:
                from_us, to_us = heard.until_us, min(limit_us, heard.until_us + _LENGTH_US)
                request = AudioRequest(
                    audio_range=heard, from_us=from_us, to_us=to_us, last=to_us == limit_us,
                    floor_db=part.floor_db, is_stored=True,
                )  # fmt: skip
                await replay.process(request)
                if request.last or heard.until_us <= from_us:
                    heard.until_us = to_us
        replay.state.memory["until_us"] = heard.until_us

    await replay.attempt(feed)
