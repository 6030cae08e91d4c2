"""Partitions are divided and joined again under running analysts, with real NATS and Postgres."""

import asyncio
from collections import defaultdict
from collections.abc import AsyncIterator, Callable, Iterator
from contextlib import AsyncExitStack, asynccontextmanager
from pathlib import Path

import pytest
from testlib.lease_holders import PARTS, WHOLE, is_even
from testlib.nats import Server
from testlib.postgres import Installation, PostgresServer

from kilocam.analysis import (
    LEASE_GROUP,
    PIPELINE_VERSION,
    AnalysisOptions,
    AnalysisService,
    BusWindowSource,
    Contribution,
    SchedulerOptions,
    TimedBox,
    event_id,
)
from kilocam.analysis.detection.pipeline import (
    AnalysisOutcome,
    AnalysisTask,
    DetectionState,
    WindowFindings,
)
from kilocam.cameras.recorders.window_publisher import gop_subject, gops_message_id
from kilocam.core import CameraKey, GopRef, GopRefs, SystemClock, now_us
from kilocam.core.bus import Bus, StreamPosition
from kilocam.core.database import TenantDatabase
from kilocam.core.ids import subpartitions_of
from kilocam.events import WindowWriter
from kilocam.run.installation.installation import EVENTS_MIGRATIONS, FLEET_MIGRATIONS
from kilocam.run.installation.message_schemas import SCHEMAS

pytestmark = pytest.mark.asyncio
CAMERAS = [
    key for n in range(400) if (key := CameraKey("default", f"camera-{n}")).partition in (0, 1, 63)
]


@pytest.fixture
def server(tmp_path: Path) -> Iterator[Server]:
    server = Server(tmp_path)
    server.start()
    yield server
    server.close()


@asynccontextmanager
async def _database(postgres: PostgresServer) -> AsyncIterator[TenantDatabase]:
    installation = Installation(postgres, (FLEET_MIGRATIONS, EVENTS_MIGRATIONS))
    await installation.prepare(partitions=True)
    async with installation.database() as database:
        yield database


class PersonInEachWindow:
    """`TaskWorkers` of all analysts. They note each camera's windows, and analyses at once."""

    def __init__(self) -> None:
        self.starts: dict[CameraKey, list[int]] = defaultdict(list)
        self.overlaps: list[CameraKey] = []
        self._running: set[CameraKey] = set()

    async def do(self, task: AnalysisTask) -> AnalysisOutcome:
        start_us = task.window.start_us
        self.starts[task.key].append(start_us)
        if task.key in self._running:
            self.overlaps.append(task.key)
        self._running.add(task.key)
        try:
            await asyncio.sleep(0.1)
        finally:
            self._running.discard(task.key)
        person = Contribution(
            event_id=event_id(task.key, start_us, 0),
            opens=True,
            label="person",
            still=False,
            boxes=(TimedBox(at_us=start_us, box=(0.1, 0.1, 0.1, 0.1), score=0.9),),
        )
        findings = WindowFindings(window=task.window, objects=(person,), changed=None, stages={})
        return AnalysisOutcome(
            previous_findings=None,
            findings=findings,
            stages={},
            changed=True,
            audible=False,
            state=DetectionState(tracker=b"", last_findings=findings),
            has_moving_object=True,
        )


@asynccontextmanager
async def _analyst(
    server: Server, database: TenantDatabase, workers: PersonInEachWindow
) -> AsyncIterator[AnalysisService]:
    bus = Bus(server.target, SCHEMAS, name="analyst")
    leases = bus.leases(LEASE_GROUP, holder="analyst", divide_above=2)
    analyst = AnalysisService(
        source=BusWindowSource(bus, leases),
        sink=WindowWriter(database, PIPELINE_VERSION),
        workers=workers,
        options=AnalysisOptions(scheduler=SchedulerOptions(workers=4)),
        clock=SystemClock(),
    )
    async with bus, leases:
        task = asyncio.create_task(analyst.run())
        yield analyst
        assert not task.done()
        task.cancel()
        await asyncio.wait([task])


async def _record(bus: Bus, offered: list[GopRef], stop: asyncio.Event) -> None:
    """Offer a window of each camera every 2 s; those of a partition share a message."""
    while not stop.is_set():
        start_us, messages = now_us(), defaultdict(list)
        for key in CAMERAS:
            ref = GopRef(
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
            messages[gop_subject(ref)].append(ref)
        for subject, refs in messages.items():
            await bus.send(subject, GopRefs(refs=tuple(refs)), id=gops_message_id(refs))
            offered += refs
        await asyncio.sleep(2)


async def _count(database: TenantDatabase, query: str) -> int:
    async with database.for_tenant("default") as transaction:
        return await transaction.fetchval(query) or 0


async def _until(condition: Callable[[], bool]) -> None:
    while not condition():
        await asyncio.sleep(0.05)


async def test_no_window_is_lost_or_doubled(server: Server, postgres: PostgresServer) -> None:
    workers, offered, stop = PersonInEachWindow(), [], asyncio.Event()

    async def settle(analysts: list[AnalysisService], partitions: range) -> None:
        await _until(lambda: is_even([list(each.partitions) for each in analysts], partitions))
        since_us = now_us()
        await _until(lambda: all(max(workers.starts[k], default=0) > since_us for k in CAMERAS))

    async with (
        _database(postgres) as database,
        Bus(server.target, SCHEMAS, name="recorder") as recorder,
        _analyst(server, database, workers) as first,
    ):
        recording = asyncio.create_task(_record(recorder, offered, stop))
        await settle([first], WHOLE)
        async with AsyncExitStack() as stack:
            others = [
                await stack.enter_async_context(_analyst(server, database, workers))
                for _ in range(2)
            ]
            await settle([first, *others], PARTS)
            assert sum(each.status().cameras for each in (first, *others)) == len(CAMERAS)
        await settle([first], WHOLE)
        stop.set()
        await recording
        while await _count(database, "select count(*) from window_state") < len(offered):
            await asyncio.sleep(0.1)

        analysed = {(key, start) for key, starts in workers.starts.items() for start in starts}
        assert analysed == {(CameraKey(ref.tenant, ref.camera), ref.start_us) for ref in offered}
        assert await _count(database, "select sum(windows) from window_count") == len(offered)
        assert await _count(database, "select count(*) from event") == len(offered)
        assert await _count(database, "select max(partition) from window_count") == 63
    assert workers.overlaps == []


async def test_checkpoints_hold_across_dividing_and_joining(postgres: PostgresServer) -> None:
    async with _database(postgres) as database:
        writer, parts = WindowWriter(database, PIPELINE_VERSION), subpartitions_of(5)

        async def resumed(*partitions: int) -> list[int]:
            return [(await writer.load_checkpoint(each)).position.sequence for each in partitions]

        await writer.save_checkpoints({5: StreamPosition(1, 10)})
        await writer.save_checkpoints({part: StreamPosition(1, part) for part in parts[1:]})
        assert await resumed(5, *parts) == [10, 10, *parts[1:]]
        await writer.save_checkpoints({parts[0]: StreamPosition(1, 20)})
        assert await resumed(5) == [20]
        await writer.save_checkpoints({5: StreamPosition(1, 1000)})
        assert await resumed(5, *parts) == [1000] * 5
