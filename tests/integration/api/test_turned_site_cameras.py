"""The masks of a central server and of its site both follow the turns of the site's camera."""

from unittest.mock import AsyncMock

import pytest
import pytest_asyncio
from tests.fakes.linked_sites import linked_sites
from tests.fakes.ptz_camera import PtzCamera
from tests.fakes.whole_api import GATE, T0, S, ok
from tests.integration.api.test_masks import pictures

from kilocam.core import CameraKey, SystemClock, format_time, now_us
from kilocam.core.types.turned_away import OPEN_END_US, turned_away_times
from kilocam.fleet import FleetUnavailable
from kilocam.fleet.access import added_turns
from kilocam.fleet.access.added_masks import adding_masks
from kilocam.fleet.views.history import MOVING
from kilocam.fleet.views.store import ViewStore
from kilocam.sites.central_client import CentralClient
from kilocam.sites.view_reports import ViewReporter

pytestmark = pytest.mark.asyncio
HERE, THERE = "/v1/cameras/north-gate", "/v1/cameras/gate"
MASK = {"kind": "mask", "polygon": [[0, 0], [0.1, 0], [0.1, 0.1], [0, 0.1]]}
VISIT = (T0 + 4 * S, MOVING), (T0 + 6 * S, 0)


@pytest_asyncio.fixture
async def linked(postgres, tmp_path, ten_seconds):
    async with linked_sites(postgres, tmp_path, ten_seconds, north={"events": "stay"}) as made:
        await made.centre.stores.fleet.rules.put("default", "north-gate", "own", MASK, actor="a")
        await made.centre.stores.cameras.refresh_masks("default", "north-gate")
        await made.centre.stores.site_links.directory.reload("default")
        yield made


def views_of(site) -> ViewStore:
    return ViewStore(site.api.stores.database)


async def test_site_hides_a_turn_from_central_viewers_before_it_is_reported(linked):
    site = linked.sites["north"]
    await views_of(site).change(GATE, lambda history: history.replace(changes=VISIT))
    before, _, after = [await site.api.see(GATE, window) for window in (0, 2, 4)]
    vera, local = [await api.user("Vera", role="viewer") for api in (linked.centre, site.api)]

    async def is_shown(client, camera: str, at_s: int) -> bool:
        at = format_time(T0 + at_s * S)
        answer = await client.get(f"{camera}/snapshot.jpg", params={"at": at})
        return bool(pictures(answer.content)[0].std() > 5)

    assert [await is_shown(vera, HERE, at_s) for at_s in (3, 5, 7)] == [True, False, True]
    assert await is_shown(linked.centre.admin(), HERE, 5)
    assert await is_shown(local, THERE, 5)
    events = ok(await vera.get("/v1/events"))["items"]
    assert {each["id"].removeprefix("north.") for each in events} == {before, after}


async def test_turn_at_the_site_applies_to_running_requests_at_once(linked, monkeypatch):
    monkeypatch.setattr(added_turns, "_FRESH_S", 3600)
    site = linked.sites["north"].api
    async with PtzCamera() as camera:
        ok(
            await site.admin().patch(
                THERE, json={"url": camera.url, "onvif_url": camera.device.url}
            )
        )
        central = {GATE: (((0.0, 0.0), (0.1, 0.0), (0.1, 0.1)),)}, {GATE: (T0,)}
        with adding_masks(*central):
            assert not turned_away_times(await site.stores.masks.masks(GATE))
        assert (await site.admin().post(f"{THERE}/ptz/move", json={"zoom": 1})).is_success
        with adding_masks(*central):
            assert turned_away_times(await site.stores.masks.masks(GATE))[-1][1] == OPEN_END_US


async def test_central_server_finds_the_times_for_the_masks_of_both(linked):
    site, rules = linked.sites["north"], linked.centre.stores.fleet.rules
    async with CentralClient(site.settings, SystemClock()) as central:
        reporter = ViewReporter(views_of(site), "default", central, site.machine)

        async def hidden():
            await reporter.report()
            times = turned_away_times(await rules.masks("default", "north-gate"))
            assert times == turned_away_times(
                (await rules.masks_by_camera("default"))["north-gate"]
            )
            return times

        await views_of(site).change(GATE, lambda history: history.replace(changes=VISIT))
        assert await hidden() == ((T0 + 4 * S, T0 + 6 * S),)

        # The copy of a site's mask is made in another view than the mask was.
        await site.api.stores.fleet.rules.put("default", "gate", "window", MASK, actor="a")
        left_us = now_us()
        away = (*VISIT, (left_us, MOVING), (left_us, 1))
        await views_of(site).change(GATE, lambda history: history.replace(changes=away))
        report = {"machine": site.machine, "cameras": [{"id": "gate", "hides": [MASK]}]}
        await central.post("/v1/site/report", report)
        assert (await hidden())[1:] == ((left_us, OPEN_END_US),)

        await views_of(site).change(GATE, lambda history: history.confirm(now_us()))
        assert await hidden() == ((T0 + 4 * S, T0 + 6 * S),)


async def test_history_that_ends_on_the_way_is_refused(linked):
    site = linked.sites["north"]
    views = {"machine": site.machine, "camera": "gate", "changes": [*VISIT, (T0 + 9 * S, MOVING)]}
    headers = {"Authorization": f"Bearer {site.settings.token}"}
    answer = await linked.centre.client().post("/v1/site/views", json=views, headers=headers)
    assert answer.status_code == 422


async def test_unknown_history_hides_all():
    key, away = CameraKey("default", "gate"), AsyncMock()
    away.load.side_effect = FleetUnavailable("")
    with adding_masks({}, {key: (T0,)}):
        assert await added_turns.AddedTurns(away).times(key) == ((0, OPEN_END_US),)
