"""Absences at the cameras of a region, and of a site that sends its events."""

from dataclasses import replace
from types import SimpleNamespace
from unittest.mock import AsyncMock

import pytest
import pytest_asyncio
from testlib.sample_windows import T0, S
from tests.fakes.linked_sites import linked_sites
from tests.fakes.whole_api import ok
from tests.integration.alerts.notifications.scenes import film, track
from tests.integration.alerts.notifications.test_absences import BY, Dock

from kilocam.alerts.absence.evidence import LocalEvidence
from kilocam.alerts.notifications.absences import AbsenceWatcher
from kilocam.events import BackfillRequestStore, SiteEvent, SiteEventStore
from kilocam.events.kinds.analysis_results import TimedBox
from kilocam.events.visual_search.picture_checks.service import PictureCheckService
from kilocam.sites.regions.alerts.absence_evidence import RegionEvidence

pytestmark = pytest.mark.asyncio
_LATE_S = 400
"""After the deadline, and after the wait for late analysis."""


class CentralDock(Dock):
    def restart(self):
        stores = self.api.stores
        service = replace(self.api.application.notifications, clock=self.clock)
        local = LocalEvidence(
            stores.database,
            service.past,
            BackfillRequestStore(stores.database, 1),
            service.abilities,
        )
        evidence = RegionEvidence(local, stores.events, stores.cameras, stores.regions)
        self.watcher = AbsenceWatcher(service, evidence, self.make_targets(service).watched_cameras)


@pytest_asyncio.fixture
async def north(postgres, tmp_path, ten_seconds, monkeypatch, events):
    """A site whose gate has seen a dog and nothing else, and rules for people and dogs."""
    monkeypatch.setattr("kilocam.sites.calls.links._REDIAL_S", 0)
    monkeypatch.setattr("kilocam.sites.calls.region_calls.SILENT_S", 60)
    async with linked_sites(postgres, tmp_path, ten_seconds, north={"events": events}) as linked:
        site, centre = linked.sites["north"], linked.centre
        site.dock = CentralDock(centre, await centre.user("Ann", role="admin"))
        for label in ("person", "dog"):
            await site.dock.watch(label, BY, classes=[label], cameras=["north-gate"])
        await film(site.api, track("dog", 60, [0.2, 0.3]))
        await Dock(site.api, None).skip()
        yield site


@pytest.mark.parametrize("events", ["stay"])
async def test_region_tells_what_did_not_happen_and_what_it_could_not_see(north):
    await north.dock.watch("yard", BY, cameras=["north-gate", "north-yard"])
    assert await north.dock.told(_LATE_S) == [
        ("person", "nothing", "north-gate"),
        ("yard", "blind", "north-yard"),
    ]


@pytest.mark.parametrize("events", ["stay"])
@pytest.mark.parametrize("cause", ["away", "older release", "away only for the events"])
async def test_region_without_an_answer_could_not_see(north, cause):
    calls = north.api.stores.regions.calls
    if cause == "away":
        await north.disconnect()
    else:
        del calls["find_fits"]
        if cause == "older release":
            del calls["list_blind_cameras"]
    assert await north.dock.told(_LATE_S) == [
        (label, "blind", "north-gate") for label in ("dog", "person")
    ]


@pytest.mark.parametrize("events", ["send"])
@pytest.mark.parametrize("has_arrived", [True, False])
async def test_event_on_its_way_from_a_site_is_no_absence(north, has_arrived):
    if has_arrived:
        [dog] = ok(await north.api.admin().get("/v1/events"))["items"]
        boxes = [TimedBox(at_us=T0 + 120 * S, box=(0.1, 0.4, 0.1, 0.4), score=0.8)]
        copy = SiteEvent(event_id=dog["id"], camera="north-gate", label="dog", boxes=boxes)
        await SiteEventStore(north.dock.api.stores.database).save("default", [copy])
    blind = [] if has_arrived else [("dog", "blind", "north-gate")]
    assert await north.dock.told(_LATE_S) == [*blind, ("person", "nothing", "north-gate")]


@pytest.mark.parametrize("events", ["stay"])
async def test_region_checks_the_description_in_its_own_pictures(north, monkeypatch):
    verdicts = {"poodle": True, "collie": False, "pug": None}
    check = AsyncMock(side_effect=lambda _pictures, _event, text, _limit_s, **_: verdicts[text])
    monkeypatch.setattr(PictureCheckService, "check_event", check)
    monkeypatch.setattr(PictureCheckService, "models", lambda _: SimpleNamespace(vision="any"))
    for text in verdicts:
        await north.dock.watch(text, BY, classes=["dog"], cameras=["north-gate"], description=text)
    told = [each[:2] for each in await north.dock.told(_LATE_S)]
    assert told == [("collie", "nothing"), ("person", "nothing"), ("pug", "blind")]
