"""The analysis of imported files, with real footage, workers and the database."""

import asyncio
import os
from dataclasses import dataclass, field
from types import SimpleNamespace
from uuid import uuid4

import av
import numpy as np
import pytest
import pytest_asyncio
from testlib.footage import open_log
from testlib.postgres import Installation
from tests.fakes.encoded_footage import T0
from tests.fakes.memoised_worker import memoised_command

from kilocam.analysis import cache_directory, models_directory
from kilocam.analysis.analyst import imports
from kilocam.analysis.analyst.corrections import CorrectionCache
from kilocam.analysis.errors import WorkerError
from kilocam.analysis.imports import types
from kilocam.analysis.models.manifest import DETECTOR_MODEL
from kilocam.cameras.importing.file_pieces import FilePieces
from kilocam.core import CameraKey, Span, SystemClock
from kilocam.core.operations import OperationKind, OperationStore, OperationWorker
from kilocam.core.units import DAY_US
from kilocam.events import EventFilter, EventQueries, create_partitions
from kilocam.events.backfill.import_orders import ANALYSE_IMPORT_KIND, ImportAnalysisOrders
from kilocam.events.imported_ranges import ImportedRanges
from kilocam.events.retention.erasures import add_erasure
from kilocam.recording.log.late_writer import IMPORT_FILES, LateFootageWriter
from kilocam.recording.types.erasures import Erasure
from kilocam.run.installation.installation import EVENTS_MIGRATIONS, FLEET_MIGRATIONS
from kilocam.run.roles.analyst.worker import analysis_worker_command

pytestmark = pytest.mark.asyncio(loop_scope="module")
S, FPS = 1_000_000, 5
WALK = range(550, 550 + 12 * FPS, 2)
"""Numbers of pictures in the campus film, which has twice the frame rate."""


@dataclass
class Enrichments:
    """Notes the events that it gets; it fails once at the call with the number `fails_at`."""

    fails_at: int = 0
    ids: set = field(default_factory=set)

    async def enrich_windows(self, key, summaries, labels, state):
        self.fails_at -= 1
        if self.fails_at == 0:
            raise WorkerError("killed")
        self.ids |= {each.event_id for summary in summaries for each in summary.objects}
        return state

    async def enrich_time(self, key, spans, state):
        return state, 1

    async def needs_pictures(self, key):
        return False

    async def disabled_of(self, key):
        return frozenset()

    def problems(self, state):
        return {}


class Analyst:
    """Stores films and analyses them; `walk` is 6 s of people, who are in its first picture."""

    def __init__(self, database, folder, pool):
        self.database, self.folder, self.pool = database, folder, pool
        with av.open(str(cache_directory() / "footage" / "vtest.avi")) as film:
            pictures = {
                number: each.to_ndarray(format="rgb24")[288:, :384].copy()
                for number, each in enumerate(film.decode(video=0))
                if number in WALK or number % 80 == 0
            }
        self.walk = [pictures[number] for number in WALK]
        spread = [each for number, each in pictures.items() if number % 80 == 0]
        self.empty = np.median(spread, axis=0).astype(np.uint8)

    async def store(self, camera, pictures, at_s=0, gop=250):
        path, key = self.folder / "film.mp4", CameraKey("default", camera)
        with av.open(str(path), "w") as file:
            options = {"preset": "superfast", "x264-params": f"keyint={gop}:scenecut=0:threads=1"}
            video = file.add_stream("libx264", FPS, options, width=384, height=288)
            for each in pictures:
                file.mux(video.encode(av.VideoFrame.from_ndarray(each, format="rgb24")))
            file.mux(video.encode())
        writer = LateFootageWriter([self.folder / "log"], keep_us=DAY_US, kind=IMPORT_FILES)
        writer.append(list(FilePieces(path, path.name, key, T0 + at_s * S)))
        writer.close()
        span = Span(start_us=T0 + at_s * S, end_us=T0 + at_s * S + len(pictures) * S // FPS)
        await ImportedRanges(self.database).add(key, [span])
        return key, [span]

    async def analyse(self, key, spans, enrichments=None, do=None):
        analysis = imports.ImportAnalysis(
            database=self.database,
            workers=SimpleNamespace(do=do or self.pool.do),
            worker_count=2,
            corrections=CorrectionCache(self.database, SystemClock()),
            classes=["person"],
            enrichments=enrichments or Enrichments(),
        )
        worker = OperationWorker(store := OperationStore(self.database))
        worker.add(OperationKind(ANALYSE_IMPORT_KIND, analysis.step, analysis.undo))
        self.order = await ImportAnalysisOrders(store).order(key, spans, str(uuid4()))
        return (await asyncio.wait_for(worker.finish("default", self.order.id), 600)).result

    async def events(self, camera):
        page = await EventQueries(self.database).events("default", EventFilter(cameras=(camera,)))
        return page.items

    async def times_s(self, camera):
        found = await self.events(camera)
        return sorted(((each.start_us - T0) / S, (each.end_us - T0) / S) for each in found)


@pytest_asyncio.fixture(scope="module", loop_scope="module")
async def analyst(postgres, tmp_path_factory):
    folder = tmp_path_factory.mktemp("imports")
    (log := folder / "log").mkdir()
    open_log(log).close()
    installation = Installation(postgres, (FLEET_MIGRATIONS, EVENTS_MIGRATIONS))
    await installation.prepare(partitions=True)
    command = analysis_worker_command(
        models_directory(), [log], [folder / "no-recorder"], DETECTOR_MODEL, "import"
    )
    async with (
        installation.control() as control,
        installation.database() as database,
        imports.ImportAnalysisPool(memoised_command(command), 2, lambda: False) as pool,
    ):
        await create_partitions(control, T0)
        yield Analyst(database, folder, pool)


async def test_quiet_time_is_skipped_and_a_visit_is_watched_from_its_start(analyst):
    pictures = [analyst.empty] * 61 * FPS + analyst.walk + [analyst.empty] * 63 * FPS
    result = await analyst.analyse(*await analyst.store("long", pictures, gop=2 * FPS))
    assert result["analysed"] + result["quiet"] == 65
    assert result["quiet"] > 40
    times = await analyst.times_s("long")
    people = [each for each in await analyst.events("long") if each.label == "person"]
    assert {each.found_by.partition("@")[0] for each in people} == {DETECTOR_MODEL}
    assert 61 <= times[0][0] < 62
    assert max(end for _, end in times) <= 67


async def test_an_interrupted_or_repeated_analysis_gives_the_same_events(analyst, monkeypatch):
    monkeypatch.setattr(types, "_MIN_PART_US", 3 * S)
    plain = await analyst.analyse(*await analyst.store("plain", analyst.walk))
    film, enrichments = await analyst.store("killed", analyst.walk), Enrichments(fails_at=1)
    assert await analyst.analyse(*film, enrichments) == plain
    assert (times := await analyst.times_s("killed")) == await analyst.times_s("plain")
    assert any(start < 1 and end > 5 for start, end in times)
    found = await analyst.events("killed")
    assert enrichments.ids == {each.id for each in found}
    assert (await analyst.analyse(*film))["analysed"] == 0
    assert await analyst.events("killed") == found


@pytest.mark.parametrize("order", [(0, 3), (3, 0)])
async def test_a_person_stays_one_event_across_two_files(analyst, order):
    camera = f"from-{order[0]}"
    for at_s in order:
        half = analyst.walk[at_s * FPS : (at_s + 3) * FPS]
        await analyst.analyse(*await analyst.store(camera, half, at_s))
    assert any(start < 1 and end > 5 for start, end in await analyst.times_s(camera))


async def test_a_file_between_two_others_joins_their_events(analyst):
    slow = [each for each in analyst.walk[3 * FPS : 4 * FPS] for _ in range(11)]
    for at_s, pictures in ((0, analyst.walk[: 3 * FPS]), (14, analyst.walk[4 * FPS :]), (3, slow)):
        apart = await analyst.events("between")
        enrichments = Enrichments(fails_at=int(at_s == 3))
        await analyst.analyse(*await analyst.store("between", pictures, at_s), enrichments)
    joined = {each.id: each for each in await analyst.events("between")}
    ends_us = {each.end_us for each in apart if each.id not in joined}
    assert ends_us
    assert ends_us <= {each.end_us for each in joined.values() if each.start_us < T0 + 3 * S}
    assert enrichments.ids <= joined.keys()


async def test_time_that_is_erased_during_the_analysis_gets_no_event(analyst):
    erasure = Erasure(id="e", tenant="default", camera="gone", start_us=T0, end_us=T0 + 9 * S)

    async def analyse_and_erase(task):
        outcome = await analyst.pool.do(task)
        async with analyst.database.for_tenant("default") as transaction:
            await add_erasure(transaction, erasure)
        return outcome

    result = await analyst.analyse(*await analyst.store("gone", analyst.walk), do=analyse_and_erase)
    assert not result["analysed"]
    assert not await analyst.events("gone")


async def test_a_running_worker_yields_to_a_camera_that_is_added(analyst):
    cameras = []
    async with imports.ImportAnalysisPool(analyst.pool._command, 1, lambda: bool(cameras)) as pool:
        [worker] = pool._all
        usual = os.sched_getscheduler(worker.pid)
        watching = asyncio.create_task(pool.yield_to_live_cameras())
        await asyncio.sleep(0)
        assert os.sched_getscheduler(worker.pid) == usual
        cameras.append("door")
        await asyncio.sleep(2 * imports._PRIORITY_CHECK_S)  # timers of a loop keep their order
        await asyncio.sleep(0)
        watching.cancel()
        assert os.sched_getscheduler(worker.pid) == os.SCHED_IDLE


async def test_footage_that_ends_its_workers_is_named_in_the_result(analyst, monkeypatch):
    async def crash(task):
        raise WorkerError("exited during the task")

    monkeypatch.setattr(imports, "_MAX_FAILURES", 1)
    result = await analyst.analyse(*await analyst.store("bad", analyst.walk[:FPS]), do=crash)
    assert "failed" in result["notes"][0]


async def test_cancelled_analysis_enriches_the_windows_that_it_has_stored(analyst):
    enrichments, store = Enrichments(), OperationStore(analyst.database)

    async def cancel_once(*_):
        del enrichments.enrich_windows
        await store.cancel("default", analyst.order.id)
        await asyncio.Event().wait()

    enrichments.enrich_windows = cancel_once
    film = await analyst.store("cancelled", analyst.walk[: 2 * FPS])
    assert not await analyst.analyse(*film, enrichments)
    assert enrichments.ids == {each.id for each in await analyst.events("cancelled")} != set()
