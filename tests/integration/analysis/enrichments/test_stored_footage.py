"""Enrichments over stored footage, with real database, file and models. Steps last 5 s here."""

import json
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from dataclasses import dataclass, replace
from types import SimpleNamespace

import pytest
from testlib.clock import FakeClock
from testlib.model_cache import added_models
from tests.fakes.encoded_footage import T0
from tests.fakes.enrichments import analyst_enrichments
from tests.fakes.eventful_film import ALARM, CAR_S, PLATE, SECONDS, SIGN, WORDS, eventful_film
from tests.fakes.memoised_worker import memoised_command
from tests.integration.analysis.enrichments.test_making_up import GATE, S, database, passing, result
from tests.integration.analysis.enrichments.test_plugins import TAGGER, install

from kilocam.analysis import PIPELINE_VERSION, AnalysisSummary, WindowResult, event_id
from kilocam.analysis.analyst.corrections import CorrectionCache
from kilocam.analysis.analyst.skipped_windows import SkippedWindowAnalysis
from kilocam.analysis.analyst.stored_enrichments import StoredEnrichments
from kilocam.analysis.backfill.service import BackfillOptions
from kilocam.analysis.enrichments.runner import EnrichmentRunner
from kilocam.analysis.workers import worker_pool
from kilocam.cameras.importing.file_pieces import FilePieces
from kilocam.core import CameraKey, Span, Window
from kilocam.core.database import TenantDatabase
from kilocam.core.settings import Settings
from kilocam.core.types.camera_options import CameraOptions
from kilocam.core.types.plates import plate_key
from kilocam.events import EnrichmentStore, EventFilter, EventQueries, WindowWriter
from kilocam.events.imported_ranges import ImportedRanges
from kilocam.events.store.enrichments import SoundStore
from kilocam.fleet import CameraInput, Fleet, Keyring

__all__ = ["database", "install"]
pytestmark = [pytest.mark.asyncio, pytest.mark.needs("models", "yamnet")]
WHOLE = Span(start_us=T0, end_us=T0 + SECONDS * S)


@pytest.fixture(autouse=True)
def _quick(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("kilocam.analysis.analyst.stored_enrichments.STEP_US", 5 * S)
    monkeypatch.setattr("kilocam.analysis.enrichments.replay.RETRY_S", 0)


@pytest.fixture(autouse=True)
def _memoised_ocr(monkeypatch: pytest.MonkeyPatch) -> None:
    start_process = worker_pool.start_process

    def start(command, **options):
        return start_process(memoised_command(command) if "read" in command else command, **options)

    monkeypatch.setattr(worker_pool, "start_process", start)


@pytest.fixture(scope="module")
def film(tmp_path_factory: pytest.TempPathFactory) -> SimpleNamespace:
    """Every camera has it."""
    pieces = list(FilePieces(eventful_film(tmp_path_factory.mktemp("film")), "yard", GATE, T0))

    async def read(_key: CameraKey, from_us: int, to_us: int) -> list:
        key_us = from_us - (from_us - T0) % (2 * S)
        return [each for each in pieces if key_us <= each[1].wall_us < to_us]

    return SimpleNamespace(read=read, sessions=lambda *_: [pieces[0][0]])


def window_at(key: CameraKey, at_s: int) -> Window:
    at_us = T0 + at_s * S
    return Window(tenant=key.tenant, camera=key.camera, start_us=at_us, end_us=at_us + 2 * S)


@dataclass
class Analyst:
    database: TenantDatabase
    runner: EnrichmentRunner
    stored: StoredEnrichments

    async def detect(self, key: CameraKey, cars: int = 1, label: str = "car") -> WindowResult:
        await ImportedRanges(self.database).add(key, [WHOLE])
        window, car = window_at(key, CAR_S), passing(label)
        boxes = [replace(e, at_us=window.start_us + n * S) for n, e in enumerate(car.boxes)]
        ids = (event_id(key, window.start_us, n) for n in range(cars))
        found = result(FakeClock(T0), *(replace(car, event_id=e, boxes=boxes) for e in ids))
        found = replace(found, window=window, partition=key.partition)
        await WindowWriter(self.database, PIPELINE_VERSION).write_all([found])
        return found

    async def read_sign(self, key: CameraKey, at_s: int, state: dict) -> dict:
        summary = AnalysisSummary(
            key=key,
            window=window_at(key, at_s),
            gop_us=T0 + at_s * S,
            grey=None,
            has_audio=True,
            changed=(0.3, 0.16, 0.4, 0.18),
            has_moving_object=False,
        )
        return await self.stored.enrich_windows(key, [summary], None, state)

    async def enrich(self, key: CameraKey, *, repeats: bool = False) -> dict[str, str]:
        """With `repeats`, each step runs twice, as if its checkpoint had been lost."""
        state, done = {}, 0.0
        for at_s in (0, 10):
            state = [await self.read_sign(key, at_s, state) for _ in range(1 + repeats)][-1]
        while done < 1:
            saved = json.loads(json.dumps(state))
            for _ in range(1 + repeats):
                state, done = await self.stored.enrich_time(key, [WHOLE], saved)
        return self.stored.problems(state)

    async def events(self, key: CameraKey) -> list[tuple]:
        wanted = EventFilter(cameras=(key.camera,))
        page = await EventQueries(self.database).events(key.tenant, wanted, limit=100)
        return sorted(
            (e.label, e.text or plate_key(e.plate), e.description, e.start_us, e.end_us)
            for e in page.items
        )

    def only(self, *names: str) -> None:
        for name in self.runner.loops.keys() - names:
            del self.runner.loops[name]


@asynccontextmanager
async def analyst(database, film, settings: Settings | None = None) -> AsyncIterator[Analyst]:
    clock = FakeClock(T0 + 9000 * S)
    async with analyst_enrichments(film, database, clock, settings) as (runner, _):
        stored = StoredEnrichments(database, film, runner, None, CorrectionCache(database, clock))
        yield Analyst(database, runner, stored)


async def test_repeated_steps_give_each_result_once_and_leave_live_state(database, film) -> None:
    other, stores = CameraKey("default", "yard"), (EnrichmentStore(database), SoundStore(database))
    for each in stores:
        await each.start_live_audio(GATE, T0 + 8000 * S)
    positions = [await each.audio_progress(GATE) for each in stores]
    async with analyst(database, film) as it:
        for key in GATE, other:
            await it.detect(key)
            assert await it.enrich(key, repeats=key == other) == {}
        car, sound, speech, sign = events = await it.events(GATE)
        assert await it.events(other) == events
        assert not any(any(each.service.queues) for each in it.runner.loops.values())
    assert (car[1], sound[1], sign[1]) == (plate_key(PLATE), ALARM, SIGN)
    assert WORDS in speech[1].lower().replace(",", "")
    assert [await each.audio_progress(GATE) for each in stores] == positions


async def test_skipped_windows_get_their_text_once(database, film) -> None:
    async with analyst(database, film) as it:
        backfill = SimpleNamespace(options=BackfillOptions(core_share=1))
        late = SkippedWindowAnalysis(database, film, backfill, (), it.stored.read_texts)
        for at_s in (0, 0, 10):
            sign = SimpleNamespace(
                window=window_at(GATE, at_s), changed=(0.3, 0.16, 0.4, 0.18), objects=()
            )
            await late._read_texts(GATE, [sign])
        assert [each[:2] for each in await it.events(GATE)] == [("text", SIGN)]


async def test_switches_apply_and_missing_models_are_named(
    database, film, tmp_path, monkeypatch
) -> None:
    monkeypatch.setenv("KILOCAM_CACHE", str(tmp_path))
    camera = CameraInput(
        id="gate", url="rtsp://127.0.0.1:9/", options=CameraOptions(ocr=False, speech=False)
    )
    await Fleet(database, Keyring.open(tmp_path / "keys.json")).add_camera(
        "default", camera, actor="a"
    )
    async with analyst(database, film) as it:
        await it.detect(GATE)
        problems = await it.enrich(GATE)
        assert await it.stored.disabled_of(GATE) == {"text", "speech"}
    assert problems.keys() == {"sounds", "embeddings"}
    assert "yamnet" in problems["sounds"]


async def test_silence_starts_no_model(database, film) -> None:
    async with analyst(database, film) as it:
        await it.stored.enrich_time(GATE, [replace(WHOLE, end_us=T0 + 3 * S)], {})
        started = [e for e in it.runner.pools | it.runner.stored_pools if e.counts.started]
        assert started == [it.runner.loops["audio"].enrichment.stored_workers]


async def test_erased_pictures_leave_no_plate_and_no_remembered_text(database, film) -> None:
    """The footage stays readable here, as for a request that has read it before the erasure."""
    erased = Span(start_us=T0, end_us=T0 + 9 * S)
    async with analyst(database, film) as it:
        it.only("ocr", "plates")
        await it.detect(GATE)
        await it.read_sign(GATE, 0, {})
        for loop in it.runner.loops.values():
            loop.service.erased = lambda _, from_us, _to: [erased] * (from_us < erased.end_us)
        assert await it.enrich(GATE) == {}
        car, before, after = await it.events(GATE)
    assert (car[1], before[-1], after[-2]) == ("", T0, T0 + 10 * S)


async def test_plugin_adds_tags_and_a_broken_one_is_named(database, film, install) -> None:
    install(hat=TAGGER.format('["hat"]', ""), broken="raise ImportError('no cloth')")
    async with analyst(database, film) as it:
        it.only("plugin:hat", "plugin:broken")
        await it.detect(GATE, label="person")
        assert (await it.enrich(GATE)).keys() == {"plugin:broken"}
    (person,) = (await EventQueries(database).events("default", EventFilter())).items
    assert person.tags == ("hat",)


@pytest.mark.full
async def test_second_detector_names_an_unknown_thing(database, film) -> None:
    with added_models("siglip2-base", "detr-resnet-50"):
        async with analyst(database, film) as it:
            it.only("strong_look", "plates")
            found = await it.detect(GATE, label="unknown")
            summary = AnalysisSummary(
                key=GATE,
                window=found.window,
                gop_us=0,
                grey=None,
                has_audio=False,
                changed=None,
                has_moving_object=True,
                objects=tuple(found.objects),
            )
            for _ in range(2):
                await it.stored.enrich_windows(GATE, [summary], None, {})
            assert not any(it.runner.loops["plates"].service.queues)
            assert await it.enrich(GATE) == {}
            assert [each[:2] for each in await it.events(GATE)] == [("car", plate_key(PLATE))]
