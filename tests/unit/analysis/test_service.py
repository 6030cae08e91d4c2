"""The analysis service with fakes for queue, workers and storage."""

import asyncio
from collections.abc import AsyncGenerator, AsyncIterator, Callable, Mapping, Sequence
from contextlib import asynccontextmanager

import pytest

from kilocam.analysis import failing_cameras
from kilocam.analysis.detection.pipeline import (
    COARSE_SAMPLE_INTERVAL_US,
    SAMPLE_INTERVAL_US,
    AnalysisOutcome,
    AnalysisTask,
    DetectionState,
    WindowFindings,
)
from kilocam.analysis.errors import FootageError, ModelError, WorkerError, WorkerStartError
from kilocam.analysis.hardware_decoders import HardwareDecoders
from kilocam.analysis.interfaces import AnalysisSummary
from kilocam.analysis.options import AnalysisOptions
from kilocam.analysis.result_writer import ResultWriterOptions
from kilocam.analysis.scheduling.options import SchedulerOptions
from kilocam.analysis.service import EXTRA_TASKS, AnalysisService
from kilocam.cameras.types.analysis_effort import Effort
from kilocam.core import CameraKey, GopRef, SystemClock, Window, now_us
from kilocam.core.bus import (
    BusUnavailable,
    LeaseChange,
    LeaseGranted,
    LeaseReturnRequested,
    LeaseRevoked,
    StreamBacklog,
    StreamPosition,
)
from kilocam.core.types.accelerators import DecoderDevices
from kilocam.events.kinds.analysis_results import (
    Contribution,
    ResultDeferred,
    ResultRejected,
    ResumePoint,
    SkippedWindow,
    SkipReason,
    StageCount,
    TimedBox,
    UnwrittenResults,
    WindowResult,
)

pytestmark = pytest.mark.asyncio
S = 1_000_000
GATE = CameraKey("default", "gate")
PARTITION = GATE.partition


class FakeWindowSource:
    """A `WindowSource` that keeps all offered windows; they can be read from any position."""

    def __init__(self) -> None:
        self.offered: list[tuple[tuple[GopRef, ...], StreamPosition]] = []
        self.changes: asyncio.Queue[LeaseChange] = asyncio.Queue()
        self.released: list[int] = []
        self.more = asyncio.Event()
        self.failures = 0
        self.closable = asyncio.Event()
        """Readers can end only while this is set."""
        self.closable.set()
        self.start_us = now_us() - 60 * S
        self.backlog: StreamBacklog | None = None
        """The backlog of an outage."""

    def offer(
        self,
        camera: str = "gate",
        *,
        second: float | None = None,
        codec: str = "h264",
        tenant: str = "default",
    ) -> int:
        number = len(self.offered) + 1
        start = self.start_us + round((2 * number if second is None else second) * S)
        ref = GopRef(
            tenant=tenant,
            camera=camera,
            session=1,
            epoch=1,
            start_us=start,
            gop_us=start,
            complexity=0.0,
            onset=0.0,
            bytes_before=0,
            codec=codec,
            durable=False,
        )
        self.offered.append(((ref,), StreamPosition(1, number)))
        self.more.set()
        return start

    def merge_last(self, count: int) -> None:
        """Merge the last messages into one, at the position of the last."""
        refs = tuple(ref for each, _ in self.offered[-count:] for ref in each)
        self.offered = [*self.offered[:-count], *([((), StreamPosition(0, 0))] * (count - 1))]
        self.offered.append((refs, StreamPosition(1, len(self.offered) + 1)))

    async def next(self) -> LeaseChange:
        return await self.changes.get()

    async def release(self, partition: int) -> None:
        self.released.append(partition)

    async def unread(self, partition: int, after: StreamPosition | None) -> StreamBacklog | None:
        del partition, after
        return self.backlog

    async def read(
        self, partition: int, after: StreamPosition | None
    ) -> AsyncGenerator[tuple[Sequence[GopRef], StreamPosition]]:
        if self.failures:
            self.failures -= 1
            raise BusUnavailable("the queue is away")
        sequence = after.sequence if after else 0
        try:
            while True:
                for refs, position in self.offered[sequence:]:
                    sequence += 1
                    if refs and CameraKey(refs[0].tenant, refs[0].camera).partition == partition:
                        yield refs, position
                self.more.clear()
                await self.more.wait()
        finally:
            await self.closable.wait()


class FakeWorkers:
    """`TaskWorkers` with results chosen by the test."""

    def __init__(self) -> None:
        self.tasks: list[AnalysisTask] = []
        self.found = False
        self.walker = False
        """Each window contains a person; the event's id is the start of the window."""
        self.stages = {"decode": StageCount(seen=1, passed=1, cost_us=2000)}
        self.error: Callable[[AnalysisTask], Exception | None] = lambda _: None
        self.gate = asyncio.Event()
        self.gate.set()

    async def do(self, task: AnalysisTask) -> AnalysisOutcome:
        self.tasks.append(task)
        await self.gate.wait()
        if (error := self.error(task)) is not None:
            raise error
        findings = WindowFindings(
            window=task.window, objects=self._seen(task.window), changed=None, stages=self.stages
        )
        before = None
        if task.previous is not None:
            before = WindowFindings(
                window=task.previous,
                objects=self._seen(task.previous),
                changed=None,
                stages=self.stages,
            )
        return AnalysisOutcome(
            previous_findings=before,
            findings=findings,
            state=DetectionState(tracker=b"seen", last_findings=findings),
            stages=self.stages,
            changed=self.found,
            has_moving_object=self.found,
            has_news=task.is_follow_up and self.walker,
            audible=True,
        )

    def _seen(self, window: Window) -> tuple[Contribution, ...]:
        if not self.walker:
            return ()
        box = TimedBox(at_us=window.start_us, box=(0.1, 0.1, 0.1, 0.1), score=0.9)
        event = str(window.start_us)
        return (
            Contribution(event_id=event, opens=True, label="person", still=False, boxes=(box,)),
        )


class MemoryStorage:
    """A `ResultStorage` in memory; `away` and `errors_by_camera` make it fail."""

    def __init__(self) -> None:
        self.away = False
        self.errors_by_camera: dict[str, Exception] = {}
        self.refused_us = 0
        """Start of a window that cannot be stored."""
        self.unavailable_tenant = ""
        """A tenant whose database is unavailable."""
        self.writable = asyncio.Event()
        self.writable.set()
        self.skippable = asyncio.Event()
        self.skippable.set()
        self.skip_calls = 0
        """Number of `skip` calls."""
        self.written: list[WindowResult] = []
        self.noted: list[int] = []
        """Windows of each `note` call."""
        self.skipped: dict[tuple[str, int], SkipReason] = {}
        self.positions: dict[int, StreamPosition] = {}
        self.settled: frozenset[tuple[CameraKey, int]] = frozenset()
        self.objects: list[Contribution] = []
        """Those of an earlier analyst."""
        self.calls = 0

    def _here(self) -> None:
        self.calls += 1
        if self.away:
            raise ConnectionRefusedError("the database is away")

    async def load_checkpoint(self, partition: int) -> ResumePoint:
        self._here()
        return ResumePoint(
            position=self.positions.get(partition),
            windows=self.settled,
            objects={GATE: self.objects} if self.objects else {},
        )

    async def load_objects(self, key: CameraKey, from_us: int, to_us: int) -> list[Contribution]:
        return [each for each in self.objects if key == GATE and from_us <= each.first_us < to_us]

    async def write_all(self, results: Sequence[WindowResult]) -> None:
        self._here()
        await self.writable.wait()
        if (error := self.errors_by_camera.get(results[0].window.camera)) is not None:
            raise error
        if any(each.window.start_us == self.refused_us for each in results):
            raise ResultRejected("no row takes this")
        self.written += results

    async def write_many(self, results: Sequence[WindowResult]) -> UnwrittenResults:
        self._here()
        await self.writable.wait()
        self.noted.append(len(results))
        alone = [each for each in results if each.window.camera in self.errors_by_camera]
        later = [each for each in results if each.window.tenant == self.unavailable_tenant]
        self.written += [each for each in results if each not in alone and each not in later]
        return alone, later

    async def skip(self, windows: Sequence[SkippedWindow]) -> Sequence[SkippedWindow]:
        self._here()
        self.skip_calls += 1
        await self.skippable.wait()
        later = []
        for each in windows:
            assert (each.window.camera, each.window.start_us) not in self.skipped
            if isinstance(self.errors_by_camera.get(each.window.camera), ResultDeferred):
                later.append(each)
            else:
                self.skipped[each.window.camera, each.window.start_us] = each.reason
        return later

    async def save_checkpoints(self, positions: Mapping[int, StreamPosition]) -> None:
        self._here()
        self.positions |= positions

    @property
    def starts(self) -> list[int]:
        return [result.window.start_us for result in self.written]


class RecordingObserver:
    """An `AnalysisObserver` that records its calls."""

    def __init__(self) -> None:
        self.summaries: list[AnalysisSummary] = []
        self.dropped_partitions: list[int] = []

    def on_analysed(self, summary: AnalysisSummary) -> None:
        self.summaries.append(summary)

    def dropped(self, partition: int) -> None:
        self.dropped_partitions.append(partition)


class RunningService:
    """An analysis service with its fakes."""

    def __init__(
        self,
        writer_options: ResultWriterOptions,
        backlog_delay_s: float = 0.0,
        effort: Effort = Effort.LOW,
    ) -> None:
        self.decoders, self.doubtful = HardwareDecoders(self._find_devices), set()
        self.devices: DecoderDevices = ()
        self.queue, self.workers, self.storage = FakeWindowSource(), FakeWorkers(), MemoryStorage()
        self.observer = RecordingObserver()
        options = AnalysisOptions(
            scheduler=SchedulerOptions(workers=1, effort=effort, max_whole_window_lag_us=120 * S),
            key_frame_waits_s=(0.001, 0.001, 0.001),
            longest_retry_s=0.001,
            writer=writer_options,
            backlog_delay_s=backlog_delay_s,
            handover_timeout_s=0.5,
            needs_pictures=self.doubtful.__contains__,
            load_objects=self.storage.load_objects,
        )
        self.service = AnalysisService(
            source=self.queue,
            sink=self.storage,
            workers=self.workers,
            options=options,
            clock=SystemClock(),
            observers=(self.observer,),
            decoders=self.decoders,
        )

    async def _find_devices(self) -> DecoderDevices:
        return self.devices

    def grant(self, partition: int = PARTITION) -> None:
        self.queue.changes.put_nowait(LeaseGranted(partition, 1))

    async def until(self, condition: Callable[[], bool]) -> None:
        async with asyncio.timeout(5):
            while not condition():
                await asyncio.sleep(0.002)


AT_ONCE = ResultWriterOptions(
    empty_interval_s=0.005, checkpoint_interval_s=0.005, deferred_interval_s=0.005
)


@asynccontextmanager
async def _running(
    writer_options: ResultWriterOptions = AT_ONCE,
    backlog_delay_s: float = 0.0,
    effort: Effort = Effort.LOW,
) -> AsyncIterator[RunningService]:
    stage = RunningService(writer_options, backlog_delay_s, effort)
    task = asyncio.create_task(stage.service.run())
    yield stage
    task.cancel()
    await asyncio.wait([task])
    if not task.cancelled() and (error := task.exception()) is not None:
        raise error


async def test_offered_window_is_analysed_stored_and_settled() -> None:
    async with _running() as stage:
        stage.grant()
        start = stage.queue.offer()
        await stage.until(lambda: stage.storage.positions == {PARTITION: StreamPosition(1, 1)})

        [result] = stage.storage.written
        assert result.window.key == GATE
        assert result.window.start_us == start
        assert (result.partition, result.position) == (PARTITION, StreamPosition(1, 1))
        [task] = stage.workers.tasks
        assert task.footage_range is not None
        from_us, to_us = task.footage_range
        assert (task.key, from_us) == (GATE, start)
        assert start < to_us <= start + S
        counts = stage.service.counts()[GATE]
        assert (counts.offered, counts.looked, counts.pending) == (1, 1, 0)


async def test_observers_receive_results_and_lost_partitions() -> None:
    async with _running() as stage:
        stage.grant()
        start = stage.queue.offer()
        await stage.until(lambda: bool(stage.storage.written))
        [summary] = stage.observer.summaries
        assert (summary.key, summary.window.start_us, summary.gop_us) == (GATE, start, start)
        assert (summary.changed, summary.has_moving_object) == (None, False)
        assert summary.has_audio
        stage.observer.dropped_partitions.clear()
        stage.queue.changes.put_nowait(LeaseRevoked(PARTITION, 1))
        await stage.until(lambda: stage.observer.dropped_partitions == [PARTITION])


async def test_observers_receive_the_start_of_the_footage() -> None:
    async with _running() as stage:
        first, *_ = [stage.queue.offer() for _ in range(4)]
        stage.grant()
        await stage.until(lambda: bool(stage.observer.summaries))
        assert {summary.since_us for summary in stage.observer.summaries} == {first}


async def test_observers_receive_the_start_of_an_unread_backlog() -> None:
    async with _running(backlog_delay_s=600) as stage:
        first, *_ = [stage.queue.offer() for _ in range(4)]
        stage.queue.backlog = StreamBacklog(stage.queue.start_us, StreamPosition(1, 4))
        stage.grant()
        stage.queue.offer()
        await stage.until(lambda: bool(stage.observer.summaries))
        assert {summary.since_us for summary in stage.observer.summaries} == {first}


async def test_observers_receive_objects_of_this_and_the_previous_window() -> None:
    async with _running() as stage:
        stage.workers.found = stage.workers.walker = True
        stage.grant()
        first = stage.queue.offer()
        await stage.until(lambda: stage.storage.starts == [first])
        second = stage.queue.offer()
        await stage.until(lambda: stage.storage.starts == [first, first, second])
        event_ids = [
            [each.event_id for each in summary.objects] for summary in stage.observer.summaries
        ]
        assert event_ids == [[str(first)], [str(first), str(second)]]


async def test_only_leased_partitions_are_analysed() -> None:
    async with _running() as stage:
        stage.queue.offer("yard")
        stage.queue.offer()
        stage.grant()
        await stage.until(lambda: len(stage.storage.written) == 1)
        assert CameraKey("default", "yard").partition != PARTITION
        assert stage.storage.written[0].window.key == GATE


async def test_rest_of_a_window_with_motion_is_written_with_the_next_window() -> None:
    async with _running() as stage:
        stage.workers.found = True
        stage.grant()
        first = stage.queue.offer()
        await stage.until(lambda: stage.storage.starts == [first])
        second = stage.queue.offer()
        await stage.until(lambda: stage.storage.starts == [first, first, second])

        assert stage.storage.written[1].window.end_us == second
        assert stage.storage.written[1].position == StreamPosition(1, 1)
        assert stage.workers.tasks[1].footage_range == (first, second + 600_000)
        await stage.until(lambda: stage.storage.positions == {PARTITION: StreamPosition(1, 2)})
        assert stage.service.status().whole_windows == 1
        assert stage.service.counts()[GATE].looked == 2


async def test_follow_up_is_written_only_with_news() -> None:
    async with _running(effort=Effort.FULL) as stage:
        stage.workers.found = True
        stage.grant()
        start = stage.queue.offer()
        await stage.until(lambda: len(stage.workers.tasks) >= 2)
        assert stage.workers.tasks[1].is_follow_up
        assert stage.storage.starts == [start]
        stage.workers.walker = True
        await stage.until(lambda: len(stage.storage.starts) >= 2)

        assert stage.storage.written[1].objects
        assert set(stage.storage.starts) == {start}
        assert (stage.service.counts()[GATE].looked, len(stage.observer.summaries)) == (1, 1)
        await stage.until(lambda: stage.storage.positions == {PARTITION: StreamPosition(1, 1)})


async def test_late_window_is_sampled_coarsely() -> None:
    async with _running() as stage:
        stage.grant()
        stage.queue.offer()
        await stage.until(lambda: len(stage.workers.tasks) == 1)
        stage.queue.start_us = now_us() - 10 * S
        stage.queue.offer()
        await stage.until(lambda: len(stage.workers.tasks) == 2)
        assert [task.sample_interval_us for task in stage.workers.tasks] == [
            COARSE_SAMPLE_INTERVAL_US,
            SAMPLE_INTERVAL_US,
        ]


async def test_restart_continues_after_the_settled_windows() -> None:
    async with _running() as stage:
        starts = [stage.queue.offer() for _ in range(4)]
        stage.storage.positions = {PARTITION: StreamPosition(1, 1)}
        stage.storage.settled = frozenset({(GATE, starts[2])})
        stage.grant()
        await stage.until(lambda: stage.storage.positions == {PARTITION: StreamPosition(1, 4)})
        assert sorted(stage.storage.starts) == [starts[1], starts[3]]


async def test_results_are_stored_after_a_database_outage() -> None:
    async with _running() as stage:
        stage.grant()
        await stage.until(lambda: stage.storage.calls > 0)
        stage.storage.away = True
        starts = [stage.queue.offer() for _ in range(5)]
        before = stage.storage.calls
        await stage.until(lambda: stage.storage.calls > before + 10)
        assert stage.storage.written == []

        stage.storage.away = False
        await stage.until(lambda: stage.storage.positions == {PARTITION: StreamPosition(1, 5)})
        assert sorted(stage.storage.starts) == starts
        assert stage.service.status().retries["note"] > 0


async def test_service_waits_for_the_database_at_the_start() -> None:
    async with _running() as stage:
        stage.storage.away = True
        stage.grant()
        stage.queue.offer()
        await stage.until(lambda: stage.storage.calls > 3)
        stage.storage.away = False
        await stage.until(lambda: len(stage.storage.written) == 1)


async def test_reading_continues_at_the_same_position_after_a_queue_error() -> None:
    async with _running() as stage:
        stage.queue.failures = 3
        stage.grant()
        start = stage.queue.offer()
        await stage.until(lambda: stage.storage.starts == [start])
        assert stage.service.status().retries["read"] == 3


async def test_incomplete_key_frame_is_waited_for() -> None:
    async with _running() as stage:
        stage.queue.start_us = now_us() - 2 * S
        stage.workers.error = lambda _: (
            FootageError("half a picture") if len(stage.workers.tasks) < 3 else None
        )
        stage.grant()
        start = stage.queue.offer()
        await stage.until(lambda: stage.storage.starts == [start])
        assert len(stage.workers.tasks) == 3


async def test_missing_footage_is_skipped_as_unreadable() -> None:
    async with _running() as stage:
        stage.workers.error = lambda _: FootageError("no picture")
        stage.grant()
        start = stage.queue.offer()
        await stage.until(lambda: stage.storage.positions == {PARTITION: StreamPosition(1, 1)})
        assert stage.storage.skipped == {("gate", start): SkipReason.UNREADABLE}
        assert len(stage.workers.tasks) == 1


async def test_short_recorder_outage_loses_no_window() -> None:
    async with _running() as stage:
        stage.queue.start_us = now_us() - 2 * S
        away = iter([FootageError("the recorder is away")] * 2)
        stage.workers.error = lambda _: next(away, None)
        stage.grant()
        start = stage.queue.offer()
        await stage.until(lambda: stage.storage.starts == [start])


async def test_window_waits_while_no_worker_starts() -> None:
    async with _running() as stage:
        failures = iter([WorkerStartError("not ready after 60 s")] * 3)
        stage.workers.error = lambda _: next(failures, None)
        stage.grant()
        start = stage.queue.offer()
        await stage.until(lambda: stage.storage.starts == [start])
        assert stage.storage.skipped == {}


async def test_failed_window_is_skipped_and_others_are_analysed() -> None:
    async with _running() as stage:
        first = stage.queue.start_us + 2 * S
        stage.workers.error = lambda task: (
            WorkerError("died twice") if task.window.start_us == first else None
        )
        stage.grant()
        stage.queue.offer()
        second = stage.queue.offer()
        await stage.until(lambda: stage.storage.positions == {PARTITION: StreamPosition(1, 2)})
        assert stage.storage.skipped == {("gate", first): SkipReason.FAILED}
        assert stage.storage.starts == [second]


async def test_worker_that_fails_with_a_device_repeats_the_window_in_software() -> None:
    async with _running() as stage:
        stage.devices = (("hevc", "vaapi"),)
        stage.workers.error = lambda task: WorkerError("hung") if task.decoder_devices else None
        await stage.until(lambda: bool(stage.decoders.devices))
        stage.grant()
        start = stage.queue.offer()
        await stage.until(lambda: stage.storage.starts == [start])
        assert [task.decoder_devices for task in stage.workers.tasks] == [stage.devices, ()]


async def test_camera_that_may_have_a_fault_gets_key_frames() -> None:
    async with _running() as stage:
        other = CameraKey("default", "yard")
        stage.doubtful.add(other)
        for key in (GATE, other):
            stage.grant(key.partition)
            stage.queue.offer(key.camera)
        await stage.until(lambda: len(stage.storage.written) == 2)
        may_skip = {task.key: task.may_skip_key_frame for task in stage.workers.tasks}
        assert may_skip == {GATE: True, other: False}


async def test_failures_in_a_row_are_logged_once_until_a_success(
    caplog: pytest.LogCaptureFixture,
) -> None:
    def looked(count: int) -> bool:
        return stage.storage.positions == {PARTITION: StreamPosition(1, count)}

    async with _running() as stage:
        stage.workers.error = lambda task: WorkerError(f"window {task.window.start_us} died")
        stage.grant()
        for count in (1, 2):
            stage.queue.offer()
            await stage.until(lambda count=count: looked(count))  # type: ignore[misc] # bound now
        assert stage.service.status().last_error == ""
        assert not [each for each in caplog.records if each.levelname == "WARNING"]
        for count in (3, 4):
            last = stage.queue.offer()
            await stage.until(lambda count=count: looked(count))  # type: ignore[misc] # bound now
        assert stage.service.status().last_error == f"window {last} died"
        [warning] = [each for each in caplog.records if each.levelname == "WARNING"]
        assert "died" in warning.getMessage()
        stage.workers.error = lambda _: None
        stage.queue.offer()
        await stage.until(lambda: looked(5))
        assert stage.service.status().last_error == ""


@pytest.mark.parametrize("reason", ["failed", "unreadable", "refused"])
async def test_camera_whose_windows_keep_failing_is_reported(
    reason: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(failing_cameras, "MIN_DURATION_US", 0)
    async with _running() as stage:
        if reason == "refused":
            stage.storage.errors_by_camera["gate"] = ResultRejected("the cause")
        else:
            error = (WorkerError if reason == "failed" else FootageError)("the cause")
            stage.workers.error = lambda _: error
        stage.grant()
        for _ in range(failing_cameras.MIN_FAILURES):
            assert not stage.service.effort_report().failing
            stage.queue.offer()
            await stage.until(lambda: len(stage.storage.skipped) == len(stage.queue.offered))
        (found,) = stage.service.effort_report().failing
        assert (found.key, found.reason, found.detail) == (GATE, reason, "the cause")
        stage.queue.changes.put_nowait(LeaseRevoked(PARTITION, 1))
        await stage.until(lambda: not stage.service.effort_report().failing)


async def test_unsupported_codec_is_skipped_without_reading_footage() -> None:
    async with _running() as stage:
        stage.grant()
        start = stage.queue.offer(codec="vp9")
        await stage.until(lambda: stage.storage.positions == {PARTITION: StreamPosition(1, 1)})
        assert stage.storage.skipped == {("gate", start): SkipReason.CODEC}
        assert stage.workers.tasks == []


async def test_distant_key_frame_is_skipped_without_reading_footage() -> None:
    async with _running() as stage:
        stage.grant()
        start = stage.queue.offer()
        (ref,), position = stage.queue.offered[0]
        far = GopRef(
            tenant=ref.tenant,
            camera=ref.camera,
            session=1,
            epoch=1,
            start_us=start,
            gop_us=start - 31 * S,
            complexity=0,
            onset=0,
            bytes_before=0,
            codec="h264",
            durable=False,
        )
        stage.queue.offered[0] = ((far,), position)
        await stage.until(lambda: stage.storage.positions == {PARTITION: StreamPosition(1, 1)})
        assert stage.storage.skipped == {("gate", start): SkipReason.UNREADABLE}
        assert stage.workers.tasks == []


async def test_tiles_are_used_within_their_time_budget() -> None:
    async with _running() as stage:
        stage.grant()
        stage.workers.stages = {"tiles": StageCount(seen=2, cost_us=3 * S)}
        for _ in range(3):
            stage.queue.offer()
            await stage.until(lambda: len(stage.storage.written) == len(stage.queue.offered))
        assert [task.use_tiles for task in stage.workers.tasks] == [True, True, False]
        assert all(task.detect_unchanged for task in stage.workers.tasks)


async def test_requested_partition_is_finished_saved_and_returned() -> None:
    async with _running() as stage:
        stage.grant()
        stage.workers.gate.clear()
        start = stage.queue.offer()
        await stage.until(lambda: len(stage.workers.tasks) == 1)
        stage.queue.changes.put_nowait(LeaseReturnRequested(PARTITION, 1))
        await asyncio.sleep(0)
        assert stage.queue.released == []

        stage.workers.gate.set()
        await stage.until(lambda: stage.queue.released == [PARTITION])
        assert stage.storage.starts == [start]
        assert stage.storage.positions == {PARTITION: StreamPosition(1, 1)}
        assert stage.service.counts() == {}


async def test_running_analysis_of_a_revoked_partition_is_not_stored() -> None:
    async with _running() as stage:
        stage.grant()
        stage.workers.gate.clear()
        stage.queue.offer()
        await stage.until(lambda: len(stage.workers.tasks) == 1)
        stage.queue.changes.put_nowait(LeaseRevoked(PARTITION, 1))
        await stage.until(lambda: stage.service.counts() == {})
        stage.workers.gate.set()
        stage.grant()
        await stage.until(lambda: len(stage.storage.written) == 1)
        assert len(stage.workers.tasks) == 2


async def test_no_window_of_a_revoked_partition_starts_while_its_reader_ends() -> None:
    names = (f"cam{number}" for number in range(10_000))
    cameras = [name for name in names if CameraKey("default", name).partition == PARTITION]
    at_once = 1 + EXTRA_TASKS
    async with _running() as stage:
        stage.workers.gate.clear()
        stage.grant()
        for camera in cameras[: at_once + 1]:
            stage.queue.offer(camera)
        await stage.until(lambda: len(stage.workers.tasks) == at_once)
        stage.queue.closable.clear()
        stage.queue.changes.put_nowait(LeaseRevoked(PARTITION, 1))
        await asyncio.sleep(0.01)
        stage.workers.gate.set()
        await asyncio.sleep(0.02)
        stage.queue.closable.set()
        stage.grant()
        await stage.until(lambda: len(stage.storage.written) == at_once + 1)


async def test_window_is_settled_only_after_it_is_stored() -> None:
    async with _running() as stage:
        stage.storage.writable.clear()
        stage.grant()
        start = stage.queue.offer()
        await stage.until(lambda: len(stage.workers.tasks) == 1)
        skipped = stage.queue.offer(codec="vp9")
        await stage.until(lambda: ("gate", skipped) in stage.storage.skipped)
        await asyncio.sleep(0.05)  # many checkpoints
        assert stage.service.counts()[GATE].looked == 0
        assert stage.storage.positions.get(PARTITION, StreamPosition(1, 0)) < StreamPosition(1, 1)

        stage.storage.writable.set()
        await stage.until(lambda: stage.storage.positions == {PARTITION: StreamPosition(1, 2)})
        assert stage.storage.starts == [start]


async def test_results_without_objects_are_collected_and_others_written_at_once() -> None:
    names = (f"cam{number}" for number in range(10_000))
    cameras = [name for name in names if CameraKey("default", name).partition == PARTITION][:5]
    async with _running(ResultWriterOptions(empty_interval_s=0.2)) as stage:
        stage.grant()
        for camera in cameras:
            stage.queue.offer(camera)
        await stage.until(lambda: len(stage.workers.tasks) == 5)
        stage.workers.found = True
        start = stage.queue.offer()
        await stage.until(lambda: stage.storage.starts == [start])
        assert stage.storage.noted == []
        assert stage.service.counts()[CameraKey("default", cameras[0])].looked == 0

        await stage.until(lambda: len(stage.storage.written) == 6)
        assert stage.storage.noted == [5]
        await stage.until(lambda: stage.storage.positions == {PARTITION: StreamPosition(1, 6)})


async def test_quiet_result_waits_until_its_camera_has_another_window(monkeypatch) -> None:
    monkeypatch.setattr("kilocam.analysis.result_writer._QUIET_SHARE", 1e6)
    async with _running(effort=Effort.FULL) as stage:
        stage.grant()
        start = stage.queue.offer()
        await stage.until(lambda: len(stage.workers.tasks) == 1)
        await asyncio.sleep(0.05)  # many intervals
        assert stage.storage.starts == []
        stage.queue.offer()
        await stage.until(lambda: stage.storage.starts[:1] == [start])


async def test_collected_results_are_stored_before_a_partition_is_returned() -> None:
    async with _running(ResultWriterOptions(empty_interval_s=60)) as stage:
        stage.grant()
        start = stage.queue.offer()
        await stage.until(lambda: len(stage.workers.tasks) == 1)
        stage.queue.changes.put_nowait(LeaseReturnRequested(PARTITION, 1))
        await stage.until(lambda: stage.queue.released == [PARTITION])
        assert stage.storage.starts == [start]
        assert stage.storage.positions == {PARTITION: StreamPosition(1, 1)}


async def test_message_is_settled_with_its_last_window() -> None:
    names = (f"cam{number}" for number in range(10_000))
    cameras = [name for name in names if CameraKey("default", name).partition == PARTITION]
    async with _running() as stage:
        stage.storage.errors_by_camera[cameras[0]] = ResultDeferred("its day has no place yet")
        starts = [stage.queue.offer(camera, codec="vp9") for camera in cameras[:3]]
        stage.queue.merge_last(3)
        stage.grant()
        await stage.until(lambda: len(stage.storage.skipped) == 2)
        await asyncio.sleep(0.05)  # many checkpoints
        assert stage.storage.positions.get(PARTITION, StreamPosition(1, 0)) < StreamPosition(1, 3)

        del stage.storage.errors_by_camera[cameras[0]]
        await stage.until(lambda: stage.storage.positions == {PARTITION: StreamPosition(1, 3)})
        assert {start for _, start in stage.storage.skipped} == set(starts)


async def test_skipped_windows_are_written_early_when_there_are_many(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr("kilocam.analysis.result_writer.MAX_SKIPPED_BATCH", 3)
    monkeypatch.setattr("kilocam.analysis.result_writer._TICK_S", 0.005)
    async with _running(ResultWriterOptions(checkpoint_interval_s=3600)) as stage:
        stage.grant()
        stage.queue.offer(codec="vp9")
        stage.queue.offer(codec="vp9")
        await stage.until(lambda: stage.service.status().windows["skipped_codec"] == 2)
        await asyncio.sleep(0.05)  # many ticks
        assert stage.storage.skipped == {}

        stage.queue.offer(codec="vp9")
        await stage.until(lambda: stage.storage.positions == {PARTITION: StreamPosition(1, 3)})
        assert len(stage.storage.skipped) == 3


async def test_unavailable_tenant_does_not_delay_others() -> None:
    ours, theirs = GATE, CameraKey("other", "gate")
    async with _running() as stage:
        stage.storage.unavailable_tenant = "other"
        for partition in {ours.partition, theirs.partition}:
            stage.grant(partition)
        first = stage.queue.offer(tenant="other")
        await stage.until(lambda: len(stage.storage.noted) > 2)
        second = stage.queue.offer()
        await stage.until(lambda: stage.storage.starts == [second])

        stage.storage.unavailable_tenant = ""
        await stage.until(lambda: sorted(stage.storage.starts) == [first, second])
        assert len(stage.workers.tasks) == 2


async def test_empty_result_of_an_old_lease_does_not_replace_a_deferred_one() -> None:
    async with _running() as stage:
        stage.storage.errors_by_camera["gate"] = ResultDeferred("its day has no place")
        held_up = stage.storage.writable
        held_up.clear()
        stage.grant()
        start = stage.queue.offer()
        await stage.until(lambda: stage.storage.calls == 2)  # `resume` and `note`
        stage.queue.changes.put_nowait(LeaseRevoked(PARTITION, 1))
        stage.storage.writable = asyncio.Event()
        stage.storage.writable.set()
        stage.workers.found = True  # so that it is written alone
        stage.grant()
        await stage.until(lambda: stage.service.status().retries.get("not_yet", 0) > 1)
        held_up.set()
        await asyncio.sleep(0.02)

        stage.storage.errors_by_camera = {}
        await stage.until(lambda: stage.storage.starts == [start])
        await stage.until(lambda: stage.storage.positions == {PARTITION: StreamPosition(1, 1)})


async def test_rejected_result_is_skipped_and_delays_no_other() -> None:
    async with _running() as stage:
        stage.storage.errors_by_camera["gate"] = ResultRejected("no row takes this")
        stage.grant()
        refused = [stage.queue.offer() for _ in range(5)]
        stage.grant(CameraKey("default", "yard").partition)
        other = stage.queue.offer("yard")
        await stage.until(lambda: stage.storage.positions.get(PARTITION) == StreamPosition(1, 5))
        await stage.until(lambda: stage.storage.starts == [other])
        assert stage.storage.skipped == {("gate", start): SkipReason.REFUSED for start in refused}
        counts = stage.service.counts()[GATE]
        assert (counts.offered, counts.looked, counts.pending) == (5, 0, 0)
        assert counts.skipped == {SkipReason.REFUSED: 5}


async def test_refused_rest_of_a_window_does_not_cost_the_next_one() -> None:
    async with _running() as stage:
        stage.workers.found = stage.workers.walker = True
        stage.grant()
        first = stage.queue.offer()
        await stage.until(lambda: stage.storage.starts == [first])
        stage.storage.refused_us = first
        second = stage.queue.offer()
        await stage.until(lambda: stage.storage.positions == {PARTITION: StreamPosition(1, 2)})
        assert stage.workers.tasks[-1].previous is not None
        assert (stage.storage.starts, stage.storage.skipped) == ([first, second], {})


async def test_deferred_results_delay_no_other_camera() -> None:
    ghosts = [f"ghost-{n}" for n in range(6)]
    async with _running() as stage:
        for partition in {CameraKey("default", camera).partition for camera in (*ghosts, "gate")}:
            stage.grant(partition)
        waiting = {camera: stage.queue.offer(camera) for camera in ghosts}
        stage.storage.errors_by_camera = {
            camera: ResultDeferred("its tenant has no place") for camera in ghosts
        }
        late = stage.queue.offer("ghost-0", codec="vp9")
        await stage.until(lambda: len(stage.workers.tasks) == 6)
        start = stage.queue.offer()
        await stage.until(lambda: stage.storage.starts == [start])
        await stage.until(lambda: stage.storage.positions.get(PARTITION) is not None)
        seen = stage.queue.offer(codec="vp9")
        await stage.until(lambda: ("gate", seen) in stage.storage.skipped)
        assert ("ghost-0", late) not in stage.storage.skipped

        stage.storage.errors_by_camera = {}
        await stage.until(lambda: len(stage.storage.written) == 7)
        await stage.until(lambda: ("ghost-0", late) in stage.storage.skipped)
        assert sorted(stage.storage.starts) == sorted([start, *waiting.values()])
        assert len(stage.workers.tasks) == 7  # no window is analysed twice


async def test_deferred_results_are_dropped_with_their_partition() -> None:
    async with _running() as stage:
        stage.storage.errors_by_camera["gate"] = ResultDeferred("its day has no place")
        stage.grant()
        start = stage.queue.offer()
        await stage.until(lambda: stage.service.status().retries.get("not_yet", 0) > 2)
        stage.queue.changes.put_nowait(LeaseReturnRequested(PARTITION, 1))
        await stage.until(lambda: stage.queue.released == [PARTITION])
        stage.storage.errors_by_camera = {}
        await asyncio.sleep(0.05)
        assert stage.storage.written == []
        assert PARTITION not in stage.storage.positions

        stage.grant()
        await stage.until(lambda: stage.storage.starts == [start])


async def test_result_of_an_old_lease_does_not_replace_a_deferred_one() -> None:
    async with _running() as stage:
        stage.workers.found = True  # so that it is written alone
        stage.storage.errors_by_camera["gate"] = ResultDeferred("its day has no place")
        held_up = stage.storage.writable
        held_up.clear()
        stage.grant()
        start = stage.queue.offer()
        await stage.until(lambda: stage.storage.calls == 2)  # `resume` and `write`
        stage.queue.changes.put_nowait(LeaseRevoked(PARTITION, 1))
        stage.storage.writable = asyncio.Event()
        stage.storage.writable.set()
        stage.grant()
        await stage.until(lambda: stage.service.status().retries.get("not_yet", 0) > 1)
        held_up.set()
        await asyncio.sleep(0.02)

        stage.storage.errors_by_camera = {}
        second = stage.queue.offer()
        await stage.until(lambda: stage.storage.starts == [start, start, second])
        await stage.until(lambda: stage.storage.positions == {PARTITION: StreamPosition(1, 2)})


async def test_skipped_window_of_an_old_lease_does_not_settle_its_message() -> None:
    names = (f"cam{number}" for number in range(10_000))
    other_camera = next(name for name in names if CameraKey("default", name).partition == PARTITION)
    async with _running() as stage:
        stage.workers.gate.clear()
        stage.storage.errors_by_camera[other_camera] = ResultDeferred("its day has no place")
        skipped = stage.queue.offer(other_camera, codec="vp9")
        start = stage.queue.offer()
        stage.queue.merge_last(2)
        stage.grant()
        await stage.until(lambda: len(stage.workers.tasks) == 1)
        stage.queue.changes.put_nowait(LeaseRevoked(PARTITION, 1))
        stage.grant()
        await stage.until(lambda: len(stage.workers.tasks) == 2)

        stage.storage.errors_by_camera = {}
        await stage.until(lambda: (other_camera, skipped) in stage.storage.skipped)
        await asyncio.sleep(0.05)  # many checkpoints
        assert stage.storage.positions.get(PARTITION, StreamPosition(1, 0)) < StreamPosition(1, 2)
        stage.workers.gate.set()
        await stage.until(lambda: stage.storage.positions == {PARTITION: StreamPosition(1, 2)})
        assert stage.storage.starts == [start]


async def test_skip_call_that_outlives_its_lease_settles_nothing() -> None:
    names = (f"cam{number}" for number in range(10_000))
    other_camera = next(name for name in names if CameraKey("default", name).partition == PARTITION)
    async with _running() as stage:
        held_up = stage.storage.skippable
        held_up.clear()
        stage.workers.gate.clear()
        skipped = stage.queue.offer(other_camera, codec="vp9")
        start = stage.queue.offer()
        stage.queue.merge_last(2)
        stage.grant()
        await stage.until(lambda: stage.storage.skip_calls > 0)
        stage.queue.changes.put_nowait(LeaseRevoked(PARTITION, 1))
        stage.storage.skippable = asyncio.Event()
        stage.grant()
        await stage.until(lambda: len(stage.workers.tasks) == 2)
        held_up.set()
        await stage.until(lambda: (other_camera, skipped) in stage.storage.skipped)
        stage.storage.skipped.clear()  # the new reader reports it again
        stage.storage.skippable.set()
        await stage.until(lambda: (other_camera, skipped) in stage.storage.skipped)
        await asyncio.sleep(0.05)  # many checkpoints
        assert stage.storage.positions.get(PARTITION, StreamPosition(1, 0)) < StreamPosition(1, 2)

        stage.workers.gate.set()
        await stage.until(lambda: stage.storage.positions == {PARTITION: StreamPosition(1, 2)})
        assert stage.storage.starts == [start]


async def test_missing_model_ends_the_service() -> None:
    stage = RunningService(AT_ONCE)
    stage.workers.error = lambda _: ModelError("model eye: it is gone")
    stage.grant()
    stage.queue.offer()
    with pytest.raises(ExceptionGroup) as caught:
        await asyncio.wait_for(stage.service.run(), 5)
    assert caught.group_contains(ModelError, match="it is gone")


async def test_backlog_is_read_beside_live_windows_and_holds_the_checkpoint() -> None:
    async with _running(backlog_delay_s=0.2) as stage:
        backlog = [stage.queue.offer() for _ in range(5)]
        stage.queue.backlog = StreamBacklog(stage.queue.start_us, StreamPosition(1, 5))
        live = stage.queue.offer(second=58)
        stage.grant()
        await stage.until(lambda: stage.storage.starts == [live])
        assert stage.storage.positions == {}  # a restart would read the backlog again

        newer = stage.queue.offer(second=60)
        await stage.until(lambda: stage.storage.positions.get(PARTITION) == StreamPosition(1, 7))
        settled = {*stage.storage.starts, *(start for _, start in stage.storage.skipped)}
        assert settled == {*backlog, live, newer}
        counts = stage.service.counts()[GATE]
        assert (counts.offered, counts.pending) == (7, 0)


async def test_short_queue_delay_creates_no_backlog() -> None:
    async with _running(backlog_delay_s=60) as stage:
        stage.workers.found = True
        starts = [stage.queue.offer() for _ in range(3)]
        stage.queue.backlog = StreamBacklog(now_us() - S, StreamPosition(1, 3))
        stage.grant()
        await stage.until(lambda: stage.storage.positions.get(PARTITION) == StreamPosition(1, 3))
        assert {*stage.storage.starts, *(start for _, start in stage.storage.skipped)} == {*starts}


async def test_windows_of_a_long_outage_continue_the_events_from_before_it() -> None:
    async with _running() as stage:
        box = TimedBox(at_us=stage.queue.start_us - 600 * S, box=(0.1, 0.1, 0.1, 0.1), score=0.9)
        person = Contribution(event_id="a", opens=False, label="person", still=False, boxes=(box,))
        stage.storage.objects = [person]
        stage.queue.offer(second=59)
        stage.grant()
        await stage.until(lambda: bool(stage.storage.written))
        late_us = stage.queue.offer(second=-598)
        await stage.until(lambda: late_us in stage.storage.starts)
        assert [each.event_id for each in stage.workers.tasks[-1].state.known] == ["a"]
