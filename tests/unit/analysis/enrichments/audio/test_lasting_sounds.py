"""A sound without pauses becomes the usual noise, but its event lasts until it ends."""

import asyncio
from dataclasses import replace
from types import SimpleNamespace
from unittest.mock import AsyncMock

import numpy as np
import pytest
from testlib.audio_samples import silence, tone
from testlib.clock import FakeClock
from tests.fakes.enrichments import runner_of
from tests.unit.analysis.enrichments.audio.test_sound_classifier import (
    HIGH,
    T0,
    YARD,
    S,
    _hertz,
    _model,
)

from kilocam.analysis.enrichments.audio.audio_reader import AudioSegment
from kilocam.analysis.enrichments.audio.camera_queue import AudioRange, AudioRequest
from kilocam.analysis.enrichments.audio.service import AudioService
from kilocam.analysis.enrichments.audio.sound_events import MAX_EVENT_US, SoundEvents
from kilocam.analysis.enrichments.audio.sound_recognition import SoundRecogniser
from kilocam.analysis.enrichments.audio.stored_audio import LoudPart, replay_audio
from kilocam.analysis.enrichments.audio.types import DetectedSound
from kilocam.analysis.enrichments.replay import Replay, ReplayState
from kilocam.core import Span

PCM = np.concatenate([silence(2), tone(28, _hertz(HIGH)), silence(20)])
WHOLE = Span(start_us=T0, end_us=T0 + 50 * S)


@pytest.fixture
def service(monkeypatch: pytest.MonkeyPatch) -> AudioService:
    monkeypatch.setattr("kilocam.analysis.enrichments.audio.loudness.RISE_DB_S", 20.0)
    recogniser = SoundRecogniser(_model())

    def read(from_us: int, to_us: int) -> list[AudioSegment]:
        first, end = (max(0, each - T0) * 16_000 // S for each in (from_us, to_us))
        return [AudioSegment(max(T0, from_us), PCM[first:end])]

    workers = SimpleNamespace(do=AsyncMock(side_effect=lambda task: recogniser.listen(task, read)))
    return AudioService(AsyncMock(), FakeClock(T0), workers, AsyncMock())


def check_horn(service: AudioService) -> list:
    parts = [e for call in service.sink.save_transcript.await_args_list for e in call.args[-1]]
    assert {each.sound for each in parts} == {"horn"}
    assert T0 + 28 * S <= parts[-1].last_us <= T0 + 31 * S
    return parts


@pytest.mark.asyncio
async def test_live_sound_is_one_event_to_its_end(service: AudioService) -> None:
    heard = AudioRange(YARD, T0, T0, None)
    for from_us in range(T0, WHOLE.end_us, 2 * S):
        request = AudioRequest(
            audio_range=heard, from_us=from_us, to_us=from_us + 2 * S, last=True, floor_db=-80.0
        )
        await service.run(request if from_us < T0 + 4 * S else replace(request, floor_db=0.0))
    assert len({each.event_id for each in check_horn(service)}) == 1
    assert not service.workers.do.await_args.args[0].lasting


@pytest.mark.asyncio
async def test_stored_sound_is_followed_beyond_its_loud_part_and_its_step(service) -> None:
    loop, state = runner_of(service).loops["one"], ReplayState()
    loud = LoudPart(Span(start_us=T0, end_us=T0 + 4 * S), None, is_over=True)
    for parts, end_us in (([loud], T0 + 15 * S), ([], WHOLE.end_us)):
        replay = Replay(loop, state, asyncio.Lock(), AsyncMock())
        await replay_audio(replay, YARD, WHOLE, parts, end_us)
    check_horn(service)
    assert (state.problem, state.memory["until_us"] < WHOLE.end_us) == ("", True)


def test_endless_sound_gets_a_new_event_each_hour() -> None:
    starts_us = range(T0, T0 + MAX_EVENT_US + 10 * S, 5 * S)
    sounds = [DetectedSound(from_us=at, to_us=at + S, label="rain", score=1) for at in starts_us]
    opened = [each.first_us for each in SoundEvents().contributions(YARD, sounds) if each.opens]
    assert opened == [T0, T0 + MAX_EVENT_US]
