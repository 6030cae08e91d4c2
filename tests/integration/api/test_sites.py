"""Reports of sites, which can only change their own cameras."""

import asyncio
from collections.abc import AsyncIterator, Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Any
from unittest.mock import AsyncMock
from uuid import uuid4

import httpx
import pytest
import pytest_asyncio
from fastapi import FastAPI
from testlib.postgres import Installation, PostgresServer
from tests.fakes.long_calls import long_calls
from tests.fakes.mounted_routes import mount_endpoints

from kilocam import __version__
from kilocam.api import Catalogue
from kilocam.api.app import PROBLEMS
from kilocam.api.authentication import CallerAuthenticator
from kilocam.api.endpoints.cameras.cameras import CameraEndpoints
from kilocam.api.endpoints.events.backfill import AnalyseWindowEndpoints
from kilocam.api.endpoints.footage.fetch_footage import FetchEndpoints
from kilocam.api.endpoints.sites.sites import SiteEndpoints
from kilocam.api.problems import ProblemTranslator, install_error_handlers
from kilocam.cameras.ingest.tenant_networks import TenantNetworks
from kilocam.core import CameraKey, format_time, make_timed_id, now_us
from kilocam.core.types.reported_status import ReportedCameraStatus
from kilocam.events import Event, EventFilter, EventQueries, SiteEventStore
from kilocam.fleet import CameraInput, Fleet, Keyring, Role, SiteCameras, load_camera_rules
from kilocam.fleet.access.long_calls import LongCalls
from kilocam.fleet.access.peers import ApiPeers
from kilocam.fleet.access.rate_limit import RateLimit
from kilocam.fleet.accounts import UserDirectory
from kilocam.fleet.accounts.sessions import SessionManager
from kilocam.fleet.linked_sites import SiteDirectory
from kilocam.recording.log import FootageImporter, prepare_paths
from kilocam.run.installation.installation import EVENTS_MIGRATIONS, FLEET_MIGRATIONS
from kilocam.sites.calls.region_calls import Regions
from kilocam.sites.receiving.fetches import FootageFetches
from kilocam.sites.receiving.receiver import SiteReceiver
from kilocam.sites.receiving.sharing import SiteCameraStatuses
from kilocam.sites.receiving.version_check import TRIAL_REPORTS

pytestmark = pytest.mark.asyncio
S = 1_000_000
DAY = 86_400 * S


class NoRecorders:
    """No recorder reports a camera."""

    async def figures(self) -> Mapping[CameraKey, ReportedCameraStatus]:
        return {}

    async def graph(self, _: CameraKey) -> str:
        return ""


@dataclass(frozen=True)
class GatewayFixture:
    app: FastAPI
    fleet: Fleet
    insight: EventQueries
    long: LongCalls

    async def client(self, name: str, role: Role = Role.SITE) -> httpx.AsyncClient:
        made = await self.fleet.tokens.create("default", role, actor="test", name=name)
        return httpx.AsyncClient(
            transport=httpx.ASGITransport(self.app, raise_app_exceptions=False),
            base_url="http://kilocam.test",
            headers={"Authorization": f"Bearer {made.secret}"},
        )

    async def events(self) -> tuple[Event, ...]:
        return (await self.insight.events("default", EventFilter())).items


@pytest_asyncio.fixture
async def gateway(postgres: PostgresServer, tmp_path: Path) -> AsyncIterator[GatewayFixture]:
    installation = Installation(postgres, (FLEET_MIGRATIONS, EVENTS_MIGRATIONS))
    await installation.prepare(partitions=True)
    keyring = Keyring.open(tmp_path / "keys.json")
    async with installation.database() as database:
        fleet, states = Fleet(database, keyring), SiteCameraStatuses(NoRecorders())
        await fleet.ensure_tenant("default", actor="test")
        await fleet.add_camera(
            "default", CameraInput(id="front-door", url="rtsp://h/"), actor="test"
        )
        prepare_paths([tmp_path])
        app, catalogue = FastAPI(), Catalogue()
        install_error_handlers(app, ProblemTranslator(PROBLEMS))
        CameraEndpoints(
            fleet, states, UserDirectory(fleet, tmp_path / "users.json"), TenantNetworks({})
        ).register(catalogue)
        SiteEndpoints(
            SiteReceiver(
                SiteCameras(database, fleet),
                SiteEventStore(database, load_camera_rules),
                FootageImporter(tmp_path / "parts", tmp_path, 7 * DAY),
                states,
                AsyncMock(return_value=7 * DAY),
                peers=ApiPeers(),
                directory=SiteDirectory(database),
                regions=Regions(),
            )
        ).register(catalogue)
        long = long_calls(database, fleet, tmp_path)
        FetchEndpoints(FootageFetches(long, SiteCameras(database, fleet), Regions())).register(
            catalogue
        )
        AnalyseWindowEndpoints(long, fleet).register(catalogue)
        mount_endpoints(
            app, catalogue, CallerAuthenticator(fleet.tokens, SessionManager(keyring), RateLimit())
        )
        yield GatewayFixture(app, fleet, EventQueries(database), long)


def _report(*cameras: str, machine: str = "", **more: object) -> dict[str, Any]:
    said = [{"id": camera, "state": "recording", **more} for camera in cameras]
    return {"machine": machine or str(uuid4()), "cameras": said}


def _event(camera: str, at_us: int = 0) -> dict[str, Any]:
    at_us = at_us or now_us() - 10 * S
    sights = [[at_us + n * S, 0.9, [0.1, 0.1, 0.2, 0.3]] for n in range(2)]
    return {
        "id": make_timed_id(at_us, uuid4().bytes),
        "camera": camera,
        "class": "person",
        "sights": sights,
    }


async def test_site_that_is_too_old_is_refused_until_its_upgrade(gateway: GatewayFixture) -> None:
    async with await gateway.client("north") as north:
        report = _report("gate") | {"run": str(uuid4()), "version": "0.4.0"}
        refusal = await north.post("/v1/site/report", json=report)
        assert (refusal.status_code, "upgrade the site" in refusal.text) == (426, True)
        report |= {"run": str(uuid4()), "version": __version__}
        assert (await north.post("/v1/site/report", json=report)).is_success


@pytest.mark.parametrize(("sends_states", "status"), [(True, 200), (False, 426)])
async def test_site_without_a_version_must_report_its_state_boxes(
    gateway: GatewayFixture, sends_states: bool, status: int
) -> None:
    machine = str(uuid4())
    async with await gateway.client("north") as north:
        for masks in [None] * TRIAL_REPORTS + [[]] * TRIAL_REPORTS:  # None: it has no database
            report = _report("gate", machine=machine, hides=masks)
            assert (await north.post("/v1/site/report", json=report)).is_success
        if sends_states:
            assert (await north.post("/v1/site/states", json={"boxes": []})).is_success
        assert (await north.post("/v1/site/report", json=report)).status_code == status
        assert (await north.post("/v1/site/states", json={"boxes": []})).is_success  # late
        assert (await north.post("/v1/site/report", json=report)).is_success


async def test_site_changes_only_its_own_cameras(gateway: GatewayFixture) -> None:
    """`north-gate` is camera `gate` of site `north`, and not camera `1` of site `north-gate`."""
    north, front = await gateway.client("north"), await gateway.client("front")
    seen = _event("gate")
    async with north, front:
        assert (await north.post("/v1/site/report", json=_report("gate", "yard"))).is_success
        assert (await north.post("/v1/site/events", json={"events": [seen]})).is_success
        for path, said in (
            ("report", _report("door")),
            ("events", {"events": [_event("door")]}),
            (
                "hours",
                {
                    "hours": [
                        {
                            "camera": "door",
                            "hour_us": now_us(),
                            "outcome": "looked",
                            "windows": 1,
                            "last_us": now_us(),
                        },
                    ]
                },
            ),
        ):
            refused = await front.post(f"/v1/site/{path}", json=said)
            assert refused.status_code == 409
            assert "'front-door'" in refused.json()["detail"]
        for stolen in ({**seen, "camera": "x"}, {**seen, "camera": "x", "sights": []}):
            refused = await front.post("/v1/site/events", json={"events": [stolen]})
            assert refused.status_code == 422
    [event] = await gateway.events()
    assert (event.id, event.camera) == (seen["id"], "north-gate")


async def test_tags_of_a_site_are_stored(gateway: GatewayFixture) -> None:
    async with await gateway.client("north") as north:
        assert (await north.post("/v1/site/report", json=_report("gate"))).is_success
        tagged = {"events": [{**_event("gate"), "tags": ["vest"]}]}
        assert (await north.post("/v1/site/tagged-events", json=tagged)).is_success
    assert [each.tags for each in await gateway.events()] == [("vest",)]


async def test_cameras_match_the_site_after_a_restart(
    gateway: GatewayFixture,
) -> None:
    async def cameras() -> list[str]:
        return [camera.id for camera in (await gateway.fleet.cameras("default")).items]

    machine = str(uuid4())
    async with await gateway.client("north") as north:
        for said, there in (
            (("gate", "yard"), ["front-door", "north-gate", "north-yard"]),
            ((), ["front-door", "north-gate", "north-yard"]),
            (("gate",), ["front-door", "north-gate"]),
        ):
            await north.post("/v1/site/report", json=_report(*said, machine=machine))
            assert await cameras() == there
        other = await north.post("/v1/site/report", json=_report("cellar"))
        assert other.status_code == 409
        assert "'north'" in other.json()["detail"]
        assert await cameras() == ["front-door", "north-gate"]


async def test_extreme_values_are_refused_or_ignored(gateway: GatewayFixture) -> None:
    viewer = await gateway.client("", Role.VIEWER)
    machine = str(uuid4())
    async with viewer, await gateway.client("north") as north:
        for odd in ({"since_us": 2**61}, {"fps": 1e300}, {"bitrate_bps": 2**70}):
            said = await north.post("/v1/site/report", json=_report("gate", machine=machine, **odd))
            assert said.status_code == 422
        long = f"https://cloud/{'x' * 1900}: it does not answer"
        wordy = _report("gate", machine=machine, reason=long)
        assert (await north.post("/v1/site/report", json=wordy)).is_success
        # A disk that is full may have room another time: nothing is given up for it.
        huge = await north.put(f"/v1/site/parcels/{uuid4()}?at=0&size={2**50}", content=b"x")
        assert (huge.status_code, "no room" in huge.json()["detail"]) == (507, True)
        listed = await viewer.get("/v1/cameras")
        assert [each["status"]["state"] for each in listed.json()["items"]] == [
            "unknown",
            "at_site",
        ]
        # No day is made for a clock that is wrong, and what is told beside it is kept.
        told = [_event("gate", now_us() + 400 * DAY), _event("gate", now_us() - 8 * DAY)]
        backwards = _event("gate")
        backwards["sights"].reverse()
        said = await north.post("/v1/site/events", json={"events": [*told, backwards]})
        assert said.status_code == 204
    [event] = await gateway.events()
    assert (event.id, event.end_us - event.start_us) == (backwards["id"], S)


async def test_delayed_message_is_refused(gateway: GatewayFixture) -> None:
    """A site without an answer sends the message again; then the delayed one arrives."""
    seen = _event("gate")
    async with await gateway.client("north") as north:

        async def tell(event: dict[str, Any], run: str, turn: int) -> int:
            said = {"events": [event], "run": run, "turn": turn}
            return (await north.post("/v1/site/events", json=said)).status_code

        first, second = str(uuid4()), str(uuid4())
        assert await tell({**seen, "sights": []}, first, 3) == 204
        assert await tell(seen, first, 2) == 409
        assert await gateway.events() == ()
        assert await tell(seen, second, 1) == 204  # the site was started again
        assert await tell({**seen, "sights": []}, first, 4) == 409  # by who was killed
    assert len(await gateway.events()) == 1


async def test_completed_fetch_can_be_requested_again(gateway: GatewayFixture) -> None:
    machine = str(uuid4())
    span = {"from": format_time(now_us() - 60 * S), "to": format_time(now_us())}
    path = "/v1/cameras/north-gate/fetch"
    operator = await gateway.client("", Role.OPERATOR)
    async with operator, await gateway.client("north") as north:
        await north.post("/v1/site/report", json=_report("gate", machine=machine))
        first = (await operator.post(path, json=span)).json()
        assert (await operator.post(path, json=span)).json() == first
        ended = {"id": first["id"], "come": 5, "size": 5, "ended": True}
        await north.post(
            "/v1/site/report", json={**_report("gate", machine=machine), "orders": [ended]}
        )
        assert (await operator.get(f"/v1/fetches/{first['id']}")).json()["state"] == "here"
        assert (await operator.post(path, json=span)).json()["id"] != first["id"]
        future = {**span, "to": format_time(now_us() + 60 * S)}
        assert (await operator.post(path, json=future)).status_code == 422


async def test_fetch_is_an_operation_with_key_progress_failure_and_cancel(gateway) -> None:
    span = {"from": format_time(now_us() - 60 * S), "to": format_time(now_us())}
    path, report, long = "/v1/cameras/north-gate/fetch", _report("gate"), gateway.long
    viewer, north = await gateway.client("", Role.VIEWER), await gateway.client("north")

    async def orders(*progress):
        answer = await north.post("/v1/site/report", json={**report, "orders": progress})
        return [each["id"] for each in answer.json()["orders"]]

    await orders()
    headers = {"Prefer": "respond-async", "Idempotency-Key": "a"}
    first, again = [await viewer.post(path, json=span, headers=headers) for _ in range(2)]
    id_ = first.json()["id"]
    assert first.headers["location"] == again.headers["location"] == f"/v1/operations/{id_}"
    other = {**span, "from": format_time(now_us() - 90 * S)}
    assert (await viewer.post(path, json=other, headers=headers)).status_code == 422
    working = asyncio.create_task(long.worker.finish("default", id_))
    async with asyncio.timeout(60):
        while (await long.store.get("default", id_)).progress != 0.25:
            await orders({"id": id_, "come": 1, "size": 4})
            await asyncio.sleep(0.1)
    await orders({"id": id_, "come": 4, "size": 4, "ended": True})
    assert (await working).result["state"] == "here"

    id_ = (await viewer.post(path, json=span)).json()["id"]
    await orders({"id": id_, "come": 0, "size": 0, "ended": True, "problem": "no footage"})
    assert "no footage" in (await long.worker.finish("default", id_)).error["detail"]

    id_ = (await viewer.post(path, json=span)).json()["id"]
    assert await orders() == [id_]
    await long.store.cancel("default", id_)  # before any worker has had it
    assert (await long.worker.finish("default", id_)).state == "cancelled"
    assert await orders({"id": id_, "come": 1, "size": 4}) == []
    assert (await viewer.get(f"/v1/fetches/{id_}")).json()["state"] == "failed"


async def test_skipped_windows_are_ordered_for_own_cameras_only(gateway) -> None:
    await (await gateway.client("north")).post("/v1/site/report", json=_report("gate"))
    operator, path = await gateway.client("", Role.OPERATOR), "/v1/analysis/skipped"
    span = {"from": format_time(now_us() - DAY), "to": format_time(now_us() + DAY)}
    for wrong, status in (
        ({"cameras": ["north-gate"]}, 422),
        ({"cameras": ["nowhere"]}, 404),
        ({"from": format_time(now_us() - 32 * DAY)}, 422),
        ({"from": format_time(now_us() + DAY // 2)}, 422),
    ):
        assert (await operator.post(path, json=span | wrong)).status_code == status
    assert (await operator.post(path, json=span)).status_code == 202
    async with gateway.long.store.transaction("default") as transaction:
        ordered = await transaction.fetchval("select input from operation")
    assert ordered["cameras"] == ["front-door"]
    assert ordered["to_us"] <= now_us()


async def test_events_of_a_clock_in_the_wrong_time_zone_are_stored(gateway) -> None:
    ahead = _event("gate", now_us() + 14 * 3600 * S)
    async with await gateway.client("north") as north:
        assert (await north.post("/v1/site/events", json={"events": [ahead]})).is_success
    assert [each.id for each in await gateway.events()] == [ahead["id"]]
