"""From footage to the events of parcels, with the real model, decoder and database."""

import asyncio
from collections.abc import Sequence
from dataclasses import dataclass, replace
from functools import partial
from pathlib import Path
from types import SimpleNamespace

import pytest
import pytest_asyncio
from av.video.frame import VideoFrame
from PIL import Image
from testlib.clock import FakeClock
from tests.fakes.drawn_porch import FLOOR, box_at, grey_of, porch, seen
from tests.fakes.encoded_footage import T0, encode, record
from tests.fakes.siglip import MemoisedSiglip
from tests.integration.analysis.enrichments.test_making_up import GATE, Footage, S, database

from kilocam.analysis import PIPELINE_VERSION, AnalysisSummary, event_id
from kilocam.analysis.analyst.corrections import CorrectionCache
from kilocam.analysis.analyst.enrichments import parcel_enrichment
from kilocam.analysis.enrichments.embeddings.image_model import ObjectEmbedder
from kilocam.analysis.enrichments.lasting_changes.stored_pictures import reduce_key_frame
from kilocam.analysis.enrichments.parcels.service import ParcelService
from kilocam.analysis.picture_reader import PictureReader
from kilocam.core import Window
from kilocam.core.database import TenantDatabase
from kilocam.core.failures import current_failures
from kilocam.core.ids import EventSource
from kilocam.core.types.geometry import iou
from kilocam.events import Event, EventFilter, EventQueries, RuleHitStore, WindowWriter
from kilocam.events.corrections.store import CorrectionStore
from kilocam.events.kinds.reported_events import ReportedEvent
from kilocam.events.store.reported_events import ReportedEventStore
from kilocam.fleet import CameraInput, Fleet, Keyring
from kilocam.fleet.rules import CameraRuleStore, find_cameras_with_rules, load_camera_rules

__all__ = ["database"]
pytestmark = [pytest.mark.asyncio, pytest.mark.needs("siglip2-base")]
SCENE_S = 12


@pytest.fixture(scope="module")
def model() -> ObjectEmbedder:
    return MemoisedSiglip()


def window_at(at_s: int) -> Window:
    start_us = T0 + at_s * S
    return Window(tenant=GATE.tenant, camera=GATE.camera, start_us=start_us, end_us=start_us + S)


@dataclass
class Porch:
    """A camera that shows each of its scenes for `SCENE_S`."""

    database: TenantDatabase
    model: ObjectEmbedder

    def film(self, *scenes: Image.Image) -> None:
        gops = [encode([VideoFrame.from_image(each)] * 20) for each in scenes]
        repeated = (unit for gop in gops for unit in gop * (SCENE_S // 2))
        units = [pts.to_bytes(8) + unit[8:] for pts, unit in enumerate(repeated)]
        self.scenes, self.footage = scenes, Footage(record(GATE.camera, units))

    async def draw(self, name: str, kind: str, **more: object) -> None:
        rule = {"kind": kind, "polygon": FLOOR, **more}
        await CameraRuleStore(self.database).put(*GATE, name, rule, actor="a")

    async def analyst(self, *, has_model: bool = True) -> ParcelService:
        rules = CorrectionCache(self.database, clock := FakeClock(T0))
        await rules.of_camera(GATE)
        service = parcel_enrichment(
            self.footage,
            self.database,
            clock,
            SimpleNamespace(do=partial(asyncio.to_thread, self.model.embed)),
            areas_of=lambda key: [replace(e, since_us=T0) for e in rules.parcel_areas(key)],
            corrections_of=rules.of_camera,
        ).service
        decode = partial(asyncio.to_thread, reduce_key_frame, PictureReader())
        service.decoder, service.is_installed = SimpleNamespace(do=decode), lambda: has_model
        service.is_available()
        return service

    def show(self, service: ParcelService, at_s: int) -> None:
        summary = AnalysisSummary(
            key=GATE,
            window=window_at(at_s),
            gop_us=0,
            changed=None,
            has_moving_object=False,
            grey=grey_of(self.scenes[at_s // SCENE_S]),
            has_audio=False,
        )
        service.on_analysed(summary)

    async def watch(self, from_s: int = 0, to_s: int = 0, step_s: int = 2) -> ParcelService:
        """A new analyst has the camera for some time."""
        service = await self.analyst()
        for at_s in range(from_s, to_s or len(self.scenes) * SCENE_S, step_s):
            self.show(service, at_s)
            while request := service.take_urgent() or await service.take():
                await service.run(request)
        return service

    async def events(self) -> Sequence[Event]:
        page = await EventQueries(self.database).events("default", EventFilter(labels=("package",)))
        return sorted(page.items, key=lambda each: each.start_us)

    async def states(self) -> list[str]:
        return [each.state for each in await self.events()]


@pytest_asyncio.fixture
async def door(database: TenantDatabase, model: ObjectEmbedder, tmp_path: Path) -> Porch:
    fleet = Fleet(database, Keyring.open(tmp_path / "keys.json"))
    await fleet.add_camera("default", CameraInput(id="gate", url="rtsp://127.0.0.1:9/"), actor="a")
    door = Porch(database, model)
    await door.draw("mat", "zone", classes=["package"])
    door.film(porch(), porch(100))
    return door


async def test_delivery_and_removal_have_zone_picture_and_person(door: Porch) -> None:
    door.film(porch(), porch(100), porch())
    await door.draw("yard", "zone")
    courier = seen(box_at(150), T0 + 11 * S, event_id=event_id(GATE, T0 + 10 * S, 0))
    await WindowWriter(door.database, PIPELINE_VERSION).add_objects(window_at(10), [courier])
    await door.watch()
    came, went = await door.events()
    assert (came.state, came.person_event) == ("delivered", courier.event_id)
    assert (went.state, went.person_event) == ("taken", "")
    for each in came, went:
        assert each.zones == ("mat", "yard")
        assert each.found_by == "siglip2-base"
        assert iou(each.box, box_at(100)) > 0.7
        assert (each.best_us - T0) // (SCENE_S * S) == 1
    hits = await RuleHitStore(door.database, load_camera_rules).hits(*GATE)
    assert [each.rule for each in hits.items] == ["mat", "mat"]


async def test_person_is_the_camera_s_own_until_the_backlog_has_one(door: Porch) -> None:
    reported = [
        ReportedEvent(
            key=GATE,
            source=EventSource.CAMERA,
            label=label,
            start_us=T0 + at_s * S,
            end_us=T0 + (at_s + 2) * S,
        )
        for label, at_s in (("person", 9), ("person", 40), ("motion", 10))
    ]
    await ReportedEventStore(door.database).save(reported)
    service = await door.watch()
    assert [each.person_event for each in await door.events()] == [reported[0].id]

    courier = seen(box_at(150), T0 + 11 * S, event_id=event_id(GATE, T0 + 10 * S, 0))
    await WindowWriter(door.database, PIPELINE_VERSION).add_objects(window_at(10), [courier])
    service.add_objects(window_at(10), [courier])
    await service.run(await service.take())
    (came,) = await door.events()
    assert (came.person_event, came.zones, await service.take()) == (
        courier.event_id,
        ("mat",),
        None,
    )


async def test_parcel_from_the_start_is_nudged_moved_joined_and_taken(door: Porch) -> None:
    door.film(porch(100), porch(125), porch(400), porch(400, 480), porch(480), porch(480, ball=90))
    await door.watch()
    assert await door.states() == ["delivered", "taken"]


async def test_new_analyst_finds_what_was_missed_and_doubles_nothing(door: Porch) -> None:
    door.film(porch(), porch(100), porch(100), porch(100), porch(), porch())
    await door.watch(to_s=48, step_s=22)
    (came,) = await door.events()
    await door.watch(from_s=66)
    assert await door.states() == ["delivered", "taken"]
    await CorrectionStore(door.database, load_camera_rules).correct(GATE, came.id, None, actor="a")
    assert (await door.watch(from_s=70)).counts["known"] == 2
    assert await door.states() == ["taken"]


@pytest.mark.parametrize("kind", ["mask", "ignore"])
async def test_hidden_place_is_not_judged(door: Porch, kind: str) -> None:
    await door.draw("private", kind)
    counts = (await door.watch()).counts
    assert (counts["hidden"], counts["cost_us"], await door.states()) == (1, 0, [])


async def test_change_waits_while_the_database_is_away(door: Porch) -> None:
    service = await door.analyst()
    for at_s in 0, 12, 18:
        door.show(service, at_s)
    for _ in range(10):
        service.fail(service.take_urgent(), "away")
        assert service.take_urgent() is None
        service.clock.advance(10 * S)
    await service.run(service.take_urgent())
    assert await door.states() == ["delivered"]


async def test_missing_model_shows_in_health_and_in_answers(door: Porch) -> None:
    for has_model in False, True:
        door.show(service := await door.analyst(has_model=has_model), 0)
        cameras = [each.camera for each in current_failures() if "parcel" in each.detail]
        assert cameras == ([] if has_model else [GATE.camera])
        assert service.disabled_of(GATE) == (set() if has_model else {"package"})
        assert service.needs_pictures(GATE) == has_model


async def test_parcel_area_alone_evaluates_no_tracks(door: Porch) -> None:
    async def cameras_with_rules():
        async with door.database.for_tenant("default") as transaction:
            return await find_cameras_with_rules(transaction, "default", ["gate"])

    assert await cameras_with_rules() == []
    await door.draw("floor", "zone")
    assert await cameras_with_rules() == ["gate"]
