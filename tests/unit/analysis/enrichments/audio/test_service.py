"""The audio service with typed fakes around it."""

import asyncio
import itertools
from collections.abc import AsyncIterator, Callable, Sequence
from contextlib import asynccontextmanager
from dataclasses import dataclass, replace

import pytest
from tests.fakes import pieces as made
from tests.fakes.enrichments import runner_of

from kilocam.analysis.enrichments.audio.audio_reader import _audio_track
from kilocam.analysis.enrichments.audio.camera_queue import AudioQueueOptions
from kilocam.analysis.enrichments.audio.service import AudioService, AudioServiceOptions
from kilocam.analysis.enrichments.audio.types import (
    AudioOutcome,
    AudioTask,
    DetectedSound,
    Transcript,
)
from kilocam.analysis.errors import ModelError, WorkerError, WorkerStartError
from kilocam.analysis.interfaces import AnalysisSummary
from kilocam.analysis.pictures import StoredPieces
from kilocam.analysis.types import AUDIO_CODECS, has_supported_audio
from kilocam.core import CameraKey, CameraSession, SystemClock, Window, now_us
from kilocam.events.kinds.analysis_results import AudioProgress, Contribution, ResultRejected

S = 1_000_000
GATE = CameraKey("default", "gate")


def _session(codec: str = "pcmu") -> CameraSession:
    sound = replace(made.track(codec, "audio"), index=1, rtp_channel=2, rtcp_channel=3)
    if codec == "mpeg4-generic":
        sound = replace(sound, fmtp="mode=AAC-hbr;config=1408", clock_rate=16_000)
    else:
        sound = replace(sound, clock_rate=48_000 if codec == "opus" else 8_000)
    return replace(made.session(GATE), tracks=(made.track(), sound))


def _summary(at_us: int, session: CameraSession, key: CameraKey = GATE) -> AnalysisSummary:
    window = Window(tenant=key.tenant, camera=key.camera, start_us=at_us, end_us=at_us + 2 * S)
    return AnalysisSummary(
        key=key,
        window=window,
        gop_us=at_us,
        changed=None,
        has_moving_object=False,
        grey=None,
        has_audio=has_supported_audio(session),
    )


class FakeFootage:
    async def read(self, key: CameraKey, from_us: int, to_us: int) -> StoredPieces:
        return ((_session(), made.piece(key, wall_us=from_us, duration_us=to_us - from_us)),)


class FakeWorkers:
    """Return a transcript for each task unless `mute`, and a sound with the label `sound`."""

    def __init__(self) -> None:
        self.tasks: list[AudioTask] = []
        self.errors: list[Exception] = []
        self.mute = False
        self.sound = ""

    async def do(self, task: AudioTask) -> AudioOutcome:
        self.tasks.append(task)
        if self.errors:
            raise self.errors.pop()
        span = {"from_us": task.from_us, "to_us": task.to_us}
        transcript = Transcript(**span, text="stop", score=0.7)
        sound = DetectedSound(**span, label=self.sound, score=0.7)
        return AudioOutcome(
            until_us=task.to_us,
            transcripts=() if self.mute else (transcript,),
            sounds=(sound,) if self.sound else (),
            floor_db=-50.0,
            loud=not self.mute,
            spent_us={"decode": 10},
            heard_us={"decode": task.to_us - task.from_us},
        )


@dataclass
class SavedRange:
    start_us: int
    until_us: int
    ends_us: int | None


class MemoryStorage:
    """An `AudioStorage` in memory, with the database's rules."""

    def __init__(self) -> None:
        self.rows: list[SavedRange] = []
        self.saved: list[Contribution] = []
        self.errors: list[Exception] = []
        self.before_error: Callable[[], None] = lambda: None
        self.dropped = 0

    def _here(self) -> None:
        if self.errors:
            self.before_error()
            raise self.errors.pop()

    async def audio_progress(self, key: CameraKey) -> Sequence[AudioProgress]:
        del key
        self._here()
        return [AudioProgress(**vars(row)) for row in self.rows]

    async def start_live_audio(self, key: CameraKey, at_us: int, instead_of: int | None) -> None:
        del key
        self._here()
        for row in self.rows:
            if row.ends_us is None and row.start_us == instead_of:
                row.ends_us = max(row.until_us, at_us)
        if all(row.ends_us is not None for row in self.rows):
            self.rows.append(SavedRange(at_us, at_us, None))

    async def save_transcript(
        self,
        key: CameraKey,
        start_us: int,
        from_us: int,
        until_us: int,
        contributions: Sequence[Contribution],
    ) -> bool:
        del key
        self._here()
        [row] = [row for row in self.rows if row.start_us == start_us]
        if row.until_us > from_us:
            return False
        row.until_us = until_us
        self.saved += contributions
        return True

    async def save_silence(self, silences: Sequence[tuple[CameraKey, int, int]]) -> None:
        self._here()
        for _, start_us, until_us in silences:
            [row] = [row for row in self.rows if row.start_us == start_us]
            row.until_us = max(row.until_us, until_us)

    async def delete_finished_audio(self, key: CameraKey) -> None:
        del key
        self.dropped += 1
        self.rows = [r for r in self.rows if r.ends_us is None or r.until_us < r.ends_us]

    async def end_live_audio(self, since: Sequence[tuple[CameraKey, int]]) -> None:
        self._here()
        for row in self.rows:
            row.ends_us = row.ends_us or max(row.until_us, since[-1][1])


class RunningService:
    def __init__(self) -> None:
        self.workers, self.storage = FakeWorkers(), MemoryStorage()
        queue = AudioQueueOptions(
            interval_us=10_000, quiet_interval_us=10_000, arrival_delay_us=0, retry_delay_us=10_000
        )
        options = AudioServiceOptions(queue=queue, save_interval_us=10_000)
        self.service = AudioService(
            FakeFootage(), SystemClock(), self.workers, self.storage, options
        )

    def on_analysed(self, codec: str = "pcmu", camera: str = "gate") -> None:
        key = CameraKey("default", camera)
        self.service.on_analysed(_summary(now_us() - S, _session(codec), key))

    async def until(self, condition: Callable[[], bool]) -> None:
        async with asyncio.timeout(5):
            while not condition():
                await asyncio.sleep(0.002)


@asynccontextmanager
async def _running() -> AsyncIterator[RunningService]:
    scenario = RunningService()
    task = asyncio.create_task(runner_of(scenario.service).run())
    yield scenario
    task.cancel()
    await asyncio.wait([task])
    if not task.cancelled() and (error := task.exception()) is not None:
        raise error


@pytest.mark.parametrize("codec", [*sorted(AUDIO_CODECS), "g729", "vnd.onvif.metadata"])
def test_supported_codecs_are_those_that_can_be_decoded(codec: str) -> None:
    assert (
        has_supported_audio(_session(codec))
        == (_audio_track(_session(codec)) is not None)
        == (codec in AUDIO_CODECS)
    )
    assert not has_supported_audio(made.session(GATE))


@pytest.mark.asyncio
async def test_transcripts_are_stored_once_and_in_order() -> None:
    async with _running() as scenario:
        scenario.on_analysed()
        scenario.on_analysed()
        await scenario.until(lambda: len(scenario.storage.saved) >= 5)
        times = [(each.boxes[0].at_us, each.boxes[1].at_us) for each in scenario.storage.saved]
        assert all(a[1] == b[0] for a, b in itertools.pairwise(times))
        assert {each.label for each in scenario.storage.saved} == {"speech"}
        assert {each.text for each in scenario.storage.saved} == {"stop"}
        assert len(scenario.storage.rows) == 1


@pytest.mark.asyncio
async def test_audio_before_the_first_analysed_window_is_included() -> None:
    async with _running() as scenario:
        first = now_us() - 30 * S
        scenario.service.on_analysed(replace(_summary(now_us() - S, _session()), since_us=first))
        await scenario.until(lambda: bool(scenario.storage.saved))
        assert scenario.workers.tasks[0].from_us == first


@pytest.mark.asyncio
async def test_audio_that_starts_between_two_analysed_windows_is_included() -> None:
    async with _running() as scenario:
        first, silent, now = now_us() - 50 * S, now_us() - 9 * S, now_us() - S
        scenario.service.on_analysed(replace(_summary(silent, _session("g729")), since_us=first))
        scenario.service.on_analysed(replace(_summary(now, _session()), since_us=first))
        await scenario.until(lambda: bool(scenario.storage.saved))
        assert scenario.workers.tasks[0].from_us == silent


@pytest.mark.asyncio
async def test_new_live_range_starts_after_stored_ranges() -> None:
    async with _running() as scenario:
        begun, ended = now_us() - 30 * S, now_us() - 20 * S
        scenario.storage.rows.append(SavedRange(begun, begun, ended))
        scenario.service.on_analysed(
            replace(_summary(now_us() - S, _session()), since_us=begun - S)
        )
        await scenario.until(lambda: scenario.storage.dropped > 0)
        heard = sorted((task.from_us, task.to_us) for task in scenario.workers.tasks)
        assert heard[0][0] == begun
        assert all(a[1] == b[0] for a, b in itertools.pairwise(heard))


@pytest.mark.asyncio
async def test_continuing_sound_is_one_event_until_the_partition_moves() -> None:
    async with _running() as scenario:
        scenario.workers.mute, scenario.workers.sound = True, "siren"
        scenario.on_analysed()
        await scenario.until(lambda: len(scenario.storage.saved) >= 3)
        assert {(each.label, each.text) for each in scenario.storage.saved} == {("sound", "siren")}
        assert len({each.event_id for each in scenario.storage.saved}) == 1
        assert [each.opens for each in scenario.storage.saved[:3]] == [True, False, False]

        scenario.service.dropped(GATE.partition)
        scenario.storage.saved.clear()
        scenario.on_analysed()
        await scenario.until(lambda: bool(scenario.storage.saved))
        assert scenario.storage.saved[0].opens


@pytest.mark.asyncio
async def test_progress_over_silence_is_stored() -> None:
    async with _running() as scenario:
        scenario.workers.mute = True
        scenario.on_analysed()
        await scenario.until(lambda: bool(scenario.storage.rows))
        [row] = scenario.storage.rows
        await scenario.until(lambda: row.until_us > row.start_us + S)
        assert scenario.storage.saved == []


@pytest.mark.asyncio
async def test_cameras_without_supported_audio_are_ignored() -> None:
    async with _running() as scenario:
        scenario.on_analysed("g729")
        await asyncio.sleep(0.02)
        assert scenario.workers.tasks == []
        scenario.on_analysed()
        await scenario.until(lambda: bool(scenario.workers.tasks))
        scenario.on_analysed("g729")
        await asyncio.sleep(0.02)
        heard = len(scenario.workers.tasks)
        await asyncio.sleep(0.05)
        assert len(scenario.workers.tasks) == heard
        await scenario.until(lambda: all(row.ends_us is not None for row in scenario.storage.rows))


@pytest.mark.asyncio
async def test_new_process_continues_and_catches_up_backlog() -> None:
    async with _running() as scenario:
        scenario.workers.mute = True
        long_ago = now_us() - 300 * S
        scenario.storage.rows.append(SavedRange(long_ago - 10 * S, long_ago, None))
        scenario.on_analysed()
        await scenario.until(lambda: scenario.storage.dropped > 0)
        [live] = scenario.storage.rows
        assert live.ends_us is None
        # All audio after the stored progress is analysed, up to the new live range.
        heard = sorted((task.from_us, task.to_us) for task in scenario.workers.tasks)
        assert heard[0][0] == long_ago
        past = [each for each in heard if each[1] <= live.start_us]
        assert past[-1][1] == live.start_us
        assert all(a[1] == b[0] for a, b in itertools.pairwise(past))


@pytest.mark.asyncio
async def test_nothing_is_stored_if_another_process_is_ahead() -> None:
    async with _running() as scenario:
        scenario.on_analysed()
        await scenario.until(lambda: bool(scenario.storage.saved))
        [row] = scenario.storage.rows
        row.until_us = now_us() + 5 * S  # another process is ahead
        await scenario.until(lambda: scenario.service.counts["overtaken"] == 1)
        kept = len(scenario.storage.saved)
        scenario.on_analysed()
        await asyncio.sleep(0.05)
        assert len(scenario.storage.saved) == kept


@pytest.mark.asyncio
async def test_failed_request_is_counted_and_repeated() -> None:
    async with _running() as scenario:
        scenario.workers.errors.append(WorkerError("died"))
        scenario.on_analysed()
        await scenario.until(lambda: scenario.service.counts["failed"] == 1)
        await scenario.until(lambda: bool(scenario.storage.saved))
        assert scenario.workers.tasks[1].from_us == scenario.workers.tasks[0].from_us


@pytest.mark.asyncio
async def test_no_audio_is_skipped_while_no_worker_starts(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("kilocam.analysis.enrichments.enrichment_loop.RETRY_S", 0.01)
    async with _running() as scenario:
        scenario.workers.errors += [WorkerStartError("not ready in 60 s")] * 4
        scenario.on_analysed()
        await scenario.until(lambda: bool(scenario.storage.saved))
        assert scenario.storage.saved[0].boxes[0].at_us == scenario.workers.tasks[0].from_us
        assert scenario.service.skipped_s() == 0


@pytest.mark.asyncio
async def test_storing_waits_for_the_database() -> None:
    async with _running() as scenario:
        scenario.on_analysed()
        await scenario.until(lambda: bool(scenario.storage.saved))
        scenario.storage.errors.append(ConnectionRefusedError("away"))
        kept = len(scenario.storage.saved)
        await scenario.until(
            lambda: not scenario.storage.errors and len(scenario.storage.saved) > kept
        )
        assert len({each.event_id for each in scenario.storage.saved}) == len(
            scenario.storage.saved
        )


@pytest.mark.asyncio
async def test_rejected_camera_does_not_block_others() -> None:
    async with _running() as scenario:
        scenario.storage.errors.append(ResultRejected("no such tenant"))
        scenario.on_analysed()
        await scenario.until(lambda: scenario.service.counts["refused"] == 1)
        scenario.on_analysed()  # the rejected camera pauses
        scenario.on_analysed(camera="yard")
        await scenario.until(lambda: bool(scenario.storage.saved))
        assert scenario.service.counts["refused"] == 1
        assert {task.key.camera for task in scenario.workers.tasks} == {"yard"}


@pytest.mark.asyncio
async def test_missing_model_is_reported() -> None:
    async with _running() as scenario:
        scenario.workers.errors.append(ModelError("model ear: missing"))
        scenario.on_analysed()
        await scenario.until(lambda: scenario.service.problem == "model ear: missing")


@pytest.mark.asyncio
async def test_partition_dropped_during_a_database_call_stays_dropped() -> None:
    async with _running() as scenario:
        scenario.storage.errors.append(ConnectionRefusedError("away"))
        scenario.storage.before_error = lambda: scenario.service.dropped(GATE.partition)
        scenario.on_analysed()
        await scenario.until(lambda: not scenario.storage.errors)
        scenario.on_analysed(camera="yard")
        await scenario.until(lambda: len(scenario.workers.tasks) >= 5)
        assert {task.key.camera for task in scenario.workers.tasks} == {"yard"}


@pytest.mark.asyncio
async def test_dropped_partition_is_not_analysed() -> None:
    async with _running() as scenario:
        scenario.on_analysed()
        await scenario.until(lambda: bool(scenario.storage.saved))
        scenario.service.dropped(GATE.partition)
        await asyncio.sleep(0.02)
        heard = len(scenario.workers.tasks)
        await asyncio.sleep(0.05)
        assert len(scenario.workers.tasks) == heard
        assert scenario.service.lag_s() == 0


@pytest.mark.asyncio
async def test_speech_that_is_switched_off_is_not_transcribed() -> None:
    async def never(_key: CameraKey) -> bool:
        return False

    async with _running() as scenario:
        scenario.service.is_wanted = never
        scenario.on_analysed()
        await scenario.until(lambda: any(r.until_us > r.start_us for r in scenario.storage.rows))
        assert not scenario.workers.tasks
