"""The whole analysis over a real queue and a restart."""

import asyncio
from collections.abc import AsyncIterator, Callable, Iterator, Mapping, Sequence
from contextlib import asynccontextmanager
from dataclasses import dataclass, field, replace
from pathlib import Path

import pytest
from testlib.nats import Server
from tests.fakes.encoded_footage import T0, Recording

from kilocam.analysis import (
    LEASE_GROUP,
    AnalysisOptions,
    AnalysisPool,
    AnalysisService,
    BusWindowSource,
    PoolOptions,
    SchedulerOptions,
    SkippedWindow,
    WindowResult,
    models_directory,
    worker_command,
)
from kilocam.analysis.detection.pipeline import AnalysisOutcome, AnalysisTask
from kilocam.analysis.result_writer import ResultWriterOptions
from kilocam.core import CameraKey, GopRef
from kilocam.core.bus import Bus, Schema, StreamPosition
from kilocam.events.kinds.analysis_results import ResumePoint, UnwrittenResults

pytestmark = pytest.mark.asyncio
SCHEMAS = [Schema("gop", 1, GopRef)]


@pytest.fixture
def server(tmp_path: Path) -> Iterator[Server]:
    server = Server(tmp_path)
    server.start()
    yield server
    server.close()


@dataclass
class MemoryStorage:
    """A `ResultStorage` in memory that outlives its analysis services."""

    results: dict[int, WindowResult] = field(default_factory=dict)
    skipped: dict[int, SkippedWindow] = field(default_factory=dict)
    positions: dict[int, StreamPosition] = field(default_factory=dict)
    writes: int = 0

    async def load_checkpoint(self, partition: int) -> ResumePoint:
        here = [r for r in self.results.values() if r.partition == partition]
        return ResumePoint(
            position=self.positions.get(partition),
            windows=frozenset((result.window.key, result.window.start_us) for result in here),
        )

    async def write_all(self, results: Sequence[WindowResult]) -> None:
        self.writes += len(results)
        self.results |= {each.window.start_us: each for each in results}

    async def write_many(self, results: Sequence[WindowResult]) -> UnwrittenResults:
        await self.write_all(results)
        return (), ()

    async def skip(self, windows: Sequence[SkippedWindow]) -> Sequence[SkippedWindow]:
        self.skipped |= {each.window.start_us: each for each in windows}
        return ()

    async def save_checkpoints(self, positions: Mapping[int, StreamPosition]) -> None:
        self.positions |= positions


class WorkersWithFootage:
    """`TaskWorkers` that read the footage first."""

    def __init__(self, recording: Recording, pool: AnalysisPool) -> None:
        self._recording = recording
        self._pool = pool

    async def do(self, task: AnalysisTask) -> AnalysisOutcome:
        assert task.key == self._recording.key
        assert task.footage_range is not None
        return await self._pool.do(
            replace(task, footage=self._recording.between(*task.footage_range))
        )


class RecordingClock:
    """A clock that shows the time of the recording."""

    def __init__(self) -> None:
        self.now_us = T0

    def wall_us(self) -> int:
        return self.now_us

    def monotonic_us(self) -> int:
        return self.now_us


def _ref(key: CameraKey, start_us: int) -> GopRef:
    return GopRef(
        tenant=key.tenant,
        camera=key.camera,
        session=1,
        epoch=1,
        start_us=start_us,
        gop_us=start_us,
        complexity=0.0,
        onset=0.0,
        bytes_before=0,
        codec="h264",
        durable=False,
    )


@asynccontextmanager
async def _analyst(
    server: Server,
    book: MemoryStorage,
    camera: Recording,
    clock: RecordingClock,
    pool: AnalysisPool,
) -> AsyncIterator[AnalysisService]:
    bus = Bus(server.target, SCHEMAS, name="analyst")
    leases = bus.leases(LEASE_GROUP, holder="analyst", ttl_s=2.0)
    async with bus, leases:
        analyst = AnalysisService(
            source=BusWindowSource(bus, leases),
            sink=book,
            workers=WorkersWithFootage(camera, pool),
            options=AnalysisOptions(
                scheduler=SchedulerOptions(workers=1),
                writer=ResultWriterOptions(checkpoint_interval_s=0.05),
            ),
            clock=clock,
        )
        task = asyncio.create_task(analyst.run())
        yield analyst
        task.cancel()
        await asyncio.wait([task])


async def _until(condition: Callable[[], bool]) -> None:
    async with asyncio.timeout(60):
        while not condition():
            await asyncio.sleep(0.02)


async def _kept(book: MemoryStorage, count: int) -> None:
    await _until(lambda: len(book.results) == count)


async def test_events_continue_across_windows_and_a_restart(
    server: Server, busy: Recording
) -> None:
    book, clock, key = MemoryStorage(), RecordingClock(), busy.key
    command = worker_command(models_directory())
    async with (
        AnalysisPool(command, PoolOptions(workers=1)) as pool,
        Bus(server.target, SCHEMAS, name="recorder") as recorder,
    ):
        await recorder.wait_connected(20)

        async def offer(start_us: int) -> None:
            clock.now_us = start_us + 100_000
            subject = f"gops.{key.partition}.{key.tenant}.{key.camera}"
            await recorder.send(subject, _ref(key, start_us), id=f"{key}/{start_us}", deadline_s=10)

        starts = busy.keys_us[:6]
        async with _analyst(server, book, busy, clock, pool):
            for number, start_us in enumerate(starts[:4]):
                await offer(start_us)
                await _kept(book, number + 1)
            await _until(lambda: len(book.positions) == 1)

        events = {each.event_id for result in book.results.values() for each in result.objects}
        assert len(events) >= 4
        opened = [each.event_id for r in book.results.values() for each in r.objects if each.opens]
        assert sorted(opened) == sorted(set(opened))
        whole = book.results[starts[1]]
        assert len({box.at_us for each in whole.objects for box in each.boxes}) == 4

        before = book.writes
        async with _analyst(server, book, busy, clock, pool):
            for number, start_us in enumerate(starts[4:]):
                await offer(start_us)
                await _kept(book, number + 5)
            last = StreamPosition(next(iter(book.positions.values())).epoch, 6)
            await _until(lambda: list(book.positions.values()) == [last])

        assert sorted(book.results) == list(starts)
        assert book.skipped == {}
        # Two analyses, and the rest of the first window. No settled window was analysed again.
        assert book.writes == before + 3
