"""A new analyst makes up what waited in the one before: real database, footage and models."""

import asyncio
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from dataclasses import dataclass, replace
from pathlib import Path
from unittest.mock import AsyncMock

import pytest
import pytest_asyncio
from av.video.frame import VideoFrame
from PIL import ImageDraw, ImageFont
from testlib.clock import FakeClock
from testlib.drawn_car import SCENE_SIZE, draw_car, draw_passing, draw_road
from testlib.postgres import PostgresServer
from tests.fakes.database_templates import create_footage_days, filled_installation
from tests.fakes.encoded_footage import T0, Recording, encode, record
from tests.fakes.enrichments import analyst_enrichments, runner_of
from tests.unit.analysis.enrichments.second_detector.test_second_opinion import Embedder, Parts

from kilocam.analysis import PIPELINE_VERSION, Contribution, TimedBox, WindowResult, event_id
from kilocam.analysis.detection.state_store import DetectionStateStore
from kilocam.analysis.enrichments.plates.service import PlateService
from kilocam.analysis.enrichments.runner import EnrichmentRunner
from kilocam.analysis.enrichments.second_detector.service import SecondDetectorService
from kilocam.analysis.pictures import StoredPieces
from kilocam.core import CameraKey, Window
from kilocam.core.background import in_background
from kilocam.core.bus import StreamPosition
from kilocam.core.database import TenantDatabase, TenantUnavailable
from kilocam.core.ids import subpartitions_of
from kilocam.core.machine.limits import CoreShares
from kilocam.core.settings import Settings
from kilocam.core.types.plates import plate_key
from kilocam.events import BackfillQueue, DisabledClassLog, EventFilter, EventQueries, WindowWriter
from kilocam.events.backfill.disabled_classes import SPAN_US
from kilocam.events.kinds.analysis_results import BackfillRange, BackfillResult
from kilocam.events.kinds.stored_analysis import MAX_AGE_US
from kilocam.events.store.enrichment_progress import EnrichmentProgress
from kilocam.fleet import Fleet, Keyring
from kilocam.run.installation.installation import MIGRATION_PACKAGES

pytestmark = pytest.mark.asyncio
S = 1_000_000
GATE = CameraKey("default", "gate")
(PART,) = (each for each in subpartitions_of(GATE.partition) if GATE.is_in(each))
PLATE, CAR = "M AB 1230", draw_car("M AB 1230", (35, 70, 150))


@pytest.fixture(autouse=True)
def _quick(monkeypatch: pytest.MonkeyPatch) -> None:
    for name in ("SAVE_S", "LOAD_AGAIN_S", "_FOLLOW_S"):
        monkeypatch.setattr(f"kilocam.analysis.enrichments.runner.{name}", 0.1)
    monkeypatch.setattr("kilocam.analysis.enrichments.enrichment_loop.CHECK_S", 0.1)


@pytest_asyncio.fixture
async def database(postgres: PostgresServer, tmp_path: Path) -> AsyncIterator[TenantDatabase]:
    installation = await filled_installation(
        postgres, MIGRATION_PACKAGES, create_footage_days, partitions=True
    )
    async with installation.database() as database:
        fleet = Fleet(database, Keyring.open(tmp_path / "keys.json"))
        await fleet.ensure_tenant("default", actor="a")
        yield database


@dataclass
class Footage:
    """Without a recording, reading never ends."""

    recording: Recording | None = None

    async def read(self, _key: CameraKey, from_us: int, to_us: int) -> StoredPieces:
        if self.recording is None:
            await asyncio.Event().wait()
        return self.recording.between(from_us, to_us)


def car_under_a_sign() -> Recording:
    road = draw_road()
    ImageDraw.Draw(road).rectangle((380, 40, 900, 160), fill="white")
    font = ImageFont.load_default(64)
    ImageDraw.Draw(road).text((640, 100), "LOADING BAY", font=font, fill="black", anchor="mm")
    frames = [VideoFrame.from_image(draw_passing(road, CAR, n / 20)) for n in range(20)]
    return record(GATE.camera, encode(frames, size=SCENE_SIZE))


def passing(label: str, ordinal: int = 0) -> Contribution:
    (width, height), (w, h) = SCENE_SIZE, CAR.size
    boxes = [
        TimedBox(
            at_us=T0 + n * S // 10,
            score=0.9,
            box=((20 + 37 * n) / width, 340 / height, w / width, h / height),
        )
        for n in (0, 5, 10, 15)
    ]
    id_ = event_id(GATE, T0, ordinal)
    return Contribution(event_id=id_, opens=True, label=label, still=False, boxes=boxes)


def result(clock: FakeClock, *objects: Contribution) -> WindowResult:
    return WindowResult(
        window=Window(tenant=GATE.tenant, camera=GATE.camera, start_us=T0, end_us=T0 + 2 * S),
        version=PIPELINE_VERSION,
        partition=GATE.partition,
        position=StreamPosition(1, 1),
        looked_us=clock.wall_us(),
        objects=objects,
        changed=(0.0, 0.0, 1.0, 1.0),
    )


@asynccontextmanager
async def owning(
    runner: EnrichmentRunner, database: TenantDatabase, partition: int
) -> AsyncIterator[None]:
    """Its end is a crash: nothing is finished or saved."""
    runner.set_shares(CoreShares(ocr=1, plates=1, embeddings=1))
    following = runner.follow_partitions(EnrichmentProgress(database), lambda: [partition])
    async with asyncio.timeout(120), in_background(runner.run()), in_background(following):
        yield


async def until_saved(database: TenantDatabase, clock: FakeClock, after_us: int = 0) -> None:
    """Let time pass until all checkpoints are after a time."""
    while min((await EnrichmentProgress(database).load(PART)).values(), default=0) <= after_us:
        clock.advance(S)
        await asyncio.sleep(0.1)


@pytest.mark.parametrize("next_lease", [GATE.partition, PART], ids=["restart", "part moves"])
async def test_waiting_event_gets_text_plate_and_embedding_once(
    database: TenantDatabase, next_lease: int
) -> None:
    clock, footage = FakeClock(T0 + 2 * S), Footage(car_under_a_sign())
    settings = Settings()
    async with (
        analyst_enrichments(Footage(), database, clock, settings) as (first, storage),
        owning(first, database, GATE.partition),
    ):
        await until_saved(database, clock)
    await storage.write_all([result(clock, passing("car"))])
    clock.advance(600 * S)
    counts = []
    for _ in range(2):
        async with (
            analyst_enrichments(footage, database, clock, settings) as (runner, _),
            owning(runner, database, next_lease),
        ):
            await until_saved(database, clock, clock.wall_us())
        counts.append({name: loop.service.counts for name, loop in runner.loops.items()})
    events = (await EventQueries(database).events("default", EventFilter())).items
    car, sign = sorted(events, key=lambda each: each.label)
    assert plate_key(car.plate) == plate_key(PLATE)
    assert sign.text == "LOADING BAY"
    assert [counts[0][name]["kept"] for name in ("ocr", "plates", "embeddings")] == [1, 1, 1]
    assert not any(each["made_up"] for each in counts[1].values())


async def test_results_that_exist_and_old_footage_are_not_loaded_as_work(
    database: TenantDatabase,
) -> None:
    clock, progress = FakeClock(T0 + 2 * S), EnrichmentProgress(database)
    car = replace(passing("car"), plate=PLATE)
    await WindowWriter(database, PIPELINE_VERSION).write(result(clock, car))
    now_us = clock.wall_us()
    ((event,),) = (each.events for each in await progress.load_analysis(PART, now_us, now_us))
    assert (event.has_plate, event.contribution.boxes) == (True, car.boxes)
    assert await progress.load_analysis(PART, now_us + 1, now_us) == []
    assert await progress.load_analysis(PART, 0, now_us + MAX_AGE_US) == []


async def test_objects_of_a_backfill_are_work_of_the_analyst_that_has_found_them(
    database: TenantDatabase,
) -> None:
    clock, progress = FakeClock(T0 + 3 * MAX_AGE_US), EnrichmentProgress(database)
    car, now_us = passing("car"), clock.wall_us()
    await WindowWriter(database, PIPELINE_VERSION).write(live := result(FakeClock(T0)))
    window = live.window
    await DisabledClassLog(database, lambda _: {"car"}).save([window])
    start_us = T0 // SPAN_US * SPAN_US
    done = BackfillRange(
        backfill=car.event_id,
        key=GATE,
        start_us=start_us,
        end_us=start_us + SPAN_US,
        labels=frozenset({"car"}),
        windows=(window,),
    )
    found = BackfillResult(objects=((window, car),), looked=1, unreadable=0, cost_us=0)
    assert await BackfillQueue(database, clock).save_result(done, found)

    first, *others = subpartitions_of(GATE.partition)
    for partition in (GATE.partition, first):
        (stored,) = await progress.load_analysis(partition, now_us, now_us + S)
        assert (stored.is_backfill, [e.contribution.boxes for e in stored.events]) == (
            True,
            [car.boxes],
        )
    assert await progress.load_analysis(others[0], now_us, now_us + S) == []
    assert await progress.load_analysis(first, now_us + 1, now_us + S) == []


async def test_work_of_a_tenant_that_is_away_at_the_takeover_is_made_up_later(
    database: TenantDatabase, monkeypatch: pytest.MonkeyPatch
) -> None:
    clock, for_tenant, refusals = FakeClock(T0 + 2 * S), database.for_tenant, []
    await WindowWriter(database, PIPELINE_VERSION).write(result(clock, passing("car")))
    clock.advance(30 * S)

    def refuse_at_first(tenant: str):
        if tenant == GATE.tenant and len(refusals) < 3:
            refusals.append(tenant)
            raise TenantUnavailable("its shard is away")
        return for_tenant(tenant)

    monkeypatch.setattr(database, "for_tenant", refuse_at_first)
    parts = AsyncMock()
    runner = runner_of(PlateService(parts, clock, parts, parts, parts))
    async with (
        asyncio.timeout(30),
        in_background(runner.follow_partitions(EnrichmentProgress(database), lambda: [PART])),
        in_background(runner.run()),
    ):
        parts.needs_plate.return_value = False
        while not parts.needs_plate.await_count:
            await asyncio.sleep(0.01)


async def test_unknown_thing_gets_its_class_after_a_second_crash(database: TenantDatabase) -> None:
    clock, windows = FakeClock(T0 + 2 * S), WindowWriter(database, PIPELINE_VERSION)
    named = replace(
        passing("unknown", 1), boxes=[TimedBox(at_us=T0, box=(0, 0, 0.1, 0.1), score=0.5)]
    )
    stored = result(clock, passing("unknown"), named)
    await windows.write(stored)
    # The first analyst has named one of them, as its first opinion.
    await windows.add_objects(
        replace(stored.window, start_us=T0 + 1), [replace(named, label="dog")]
    )
    for footage in (Footage(), Parts()):
        service = SecondDetectorService(
            footage=footage,
            clock=clock,
            workers=Parts(),
            sink=windows,
            states=DetectionStateStore(),
            is_installed=lambda: False,
            find_embedder=lambda: Embedder("a car seen from above"),
        )
        async with owning(runner_of(service), database, GATE.partition):
            while not service.counts["made_up" if isinstance(footage, Footage) else "named"]:
                await asyncio.sleep(0.01)
            await until_saved(database, clock)
        clock.advance(600 * S)
    events = (await EventQueries(database).events("default", EventFilter())).items
    assert sorted(each.label for each in events) == ["car", "dog"]
