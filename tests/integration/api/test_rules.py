"""Rules and their results over HTTP."""

from collections.abc import AsyncIterator, Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import httpx
import pytest
import pytest_asyncio
from fastapi import FastAPI
from testlib.postgres import Installation, PostgresServer
from testlib.sample_windows import T0, VERSION, S, make_result
from tests.fakes.long_calls import long_calls
from tests.fakes.mounted_routes import mount_endpoints
from tests.integration.events.rules.test_hits import HALL, LINE, at, walk

from kilocam.api import Catalogue
from kilocam.api.app import PROBLEMS
from kilocam.api.authentication import SESSION_COOKIE, CallerAuthenticator
from kilocam.api.endpoints.events.backfill import ApplyRuleEndpoints
from kilocam.api.endpoints.events.events import EventEndpoints
from kilocam.api.endpoints.events.rules import RuleEndpoints
from kilocam.api.problems import ProblemTranslator, install_error_handlers
from kilocam.core import CameraKey, format_time
from kilocam.events import ChangeFeed, EventQueries, RuleHitStore, WindowWriter
from kilocam.events.reevaluation.apply_rule import RuleEvaluation
from kilocam.events.visibility.camera_lookup import CameraLookup
from kilocam.fleet import CameraInput, Fleet, Keyring, Principal, Role, load_camera_rules
from kilocam.fleet.access.rate_limit import RateLimit
from kilocam.fleet.accounts.sessions import SessionManager
from kilocam.fleet.rules import find_cameras_with_rules
from kilocam.run.installation.installation import EVENTS_MIGRATIONS, FLEET_MIGRATIONS

pytestmark = pytest.mark.asyncio
RULES = "/v1/cameras/gate/rules"
SPAN = {"from": format_time(T0), "to": format_time(T0 + 60 * S)}


@dataclass(frozen=True)
class GatewayFixture:
    app: FastAPI
    sessions: SessionManager
    windows: WindowWriter

    def client(self, role: Role = Role.OPERATOR, tenant: str = "default") -> httpx.AsyncClient:
        who = Principal(tenant=tenant, role=role, subject="link/test")
        return httpx.AsyncClient(
            transport=httpx.ASGITransport(self.app, raise_app_exceptions=False),
            base_url="http://kilocam.test",
            cookies={SESSION_COOKIE: self.sessions.issue(who)},
        )


class NoRecorders:
    """No recorder reports a camera."""

    async def figures(self) -> Mapping[CameraKey, object]:
        return {}


@pytest_asyncio.fixture
async def gateway(postgres: PostgresServer, tmp_path: Path) -> AsyncIterator[GatewayFixture]:
    installation = Installation(postgres, (FLEET_MIGRATIONS, EVENTS_MIGRATIONS))
    await installation.prepare(partitions=True)
    keyring = Keyring.open(tmp_path / "keys.json")
    async with installation.database() as database:
        insight, sessions = EventQueries(database), SessionManager(keyring)
        fleet = Fleet(database, keyring)
        for tenant in ("default", "other"):
            await fleet.ensure_tenant(tenant, actor="test")
            await fleet.add_camera(tenant, CameraInput(id="gate", url="rtsp://h/"), actor="test")
        cameras = CameraLookup(NoRecorders(), lambda: (), fleet, insight.known_cameras)
        async with ChangeFeed(insight) as feed:
            app, catalogue = FastAPI(), Catalogue()
            install_error_handlers(app, ProblemTranslator(PROBLEMS))
            EventEndpoints(insight, feed, cameras).register(catalogue)
            hits = RuleHitStore(database, load_camera_rules)
            RuleEndpoints(fleet, hits, cameras).register(catalogue)
            evaluation = RuleEvaluation(fleet, hits, long_calls(database, fleet, tmp_path))
            ApplyRuleEndpoints(evaluation).register(catalogue)
            mount_endpoints(
                app, catalogue, CallerAuthenticator(fleet.tokens, sessions, RateLimit())
            )
            yield GatewayFixture(
                app,
                sessions,
                WindowWriter(
                    database,
                    VERSION,
                    rules_of=load_camera_rules,
                    with_rules=find_cameras_with_rules,
                ),
            )


async def test_rule_is_created_shown_listed_and_removed(gateway: GatewayFixture) -> None:
    schedule = {
        "time_zone": "Europe/Berlin",
        "hours": [{"days": ["mon", "sun"], "from": "22:00", "to": "06:00"}],
    }
    async with gateway.client() as client:
        put = await client.put(f"{RULES}/hall", json={**HALL, "schedule": schedule})
        shown = await client.get(f"{RULES}/hall")
        same = {k: v for k, v in shown.json().items() if k not in ("name", "version", "updated")}
        again = await client.put(f"{RULES}/hall", json=same)
        listed = await client.get(RULES)
        removed = await client.delete(f"{RULES}/hall")
        gone = await client.get(f"{RULES}/hall")
    assert put.status_code == 200
    assert put.json() == shown.json() == again.json() == listed.json()["items"][0]
    assert (shown.json()["polygon"], shown.json()["schedule"]) == (HALL["polygon"], schedule)
    assert (shown.json()["name"], shown.json()["version"]) == ("hall", 1)
    assert removed.status_code == 204
    assert gone.status_code == 404
    assert "'hall'" in gone.json()["detail"]


@pytest.mark.parametrize(
    ("body", "detail"),
    [
        ({"kind": "zone", "polygon": [[0, 0], [1, 1], [1, 0], [0, 1]]}, "crosses"),
        ({"kind": "zone", "polygon": [[0, 0], [1.5, 0], [1, 1]]}, "point 2"),
        ({"kind": "zone"}, "polygon"),
        ({**HALL, "classes": ["persn"]}, "'person'"),
        ({**HALL, "classes": ["speech"]}, "'speech'"),
        ({"kind": "crowd", "zone": "hall", "count": 3}, "'hall'"),
        ({**HALL, "count": 3}, "count"),
        ({**HALL, "colour": "red"}, "colour: "),
        ({"kind": "wall"}, "kind: "),
        ({"kind": "line", "line": [[0, 0, 1], [1, 1]]}, "at most 2"),
        ({**LINE, "schedule": {"time_zone": "CEST"}}, "'CEST'"),
    ],
)
async def test_invalid_rule_gives_an_error(
    gateway: GatewayFixture, body: Mapping[str, Any], detail: str
) -> None:
    async with gateway.client() as client:
        answer = await client.put(f"{RULES}/door", json=body)
        listed = await client.get(RULES)
    assert answer.status_code == 422
    assert answer.headers["content-type"] == "application/problem+json"
    assert detail in answer.json()["detail"]
    assert listed.json()["items"] == []


async def test_invalid_json_error_has_the_position(gateway: GatewayFixture) -> None:
    async with gateway.client() as client:
        answer = await client.put(
            f"{RULES}/door", content='{"kind" zone}', headers={"content-type": "application/json"}
        )
    assert answer.status_code == 422
    assert "character 8" in answer.json()["detail"]


async def test_viewers_read_rules_and_operators_change_them(gateway: GatewayFixture) -> None:
    async with gateway.client(Role.VIEWER) as viewer:
        answers = [
            await viewer.put(f"{RULES}/hall", json=HALL),
            await viewer.delete(f"{RULES}/hall"),
            await viewer.post(f"{RULES}/hall/evaluate", json=SPAN),
        ]
        assert [answer.status_code for answer in answers] == [403, 403, 403]
        assert (await viewer.get(RULES)).json() == {
            "items": [],
            "next_cursor": None,
            "rotated": None,
        }
        viewer.cookies.clear()
        assert (await viewer.get(RULES)).status_code == 401


async def test_line_crossings_are_counted_by_direction(
    gateway: GatewayFixture,
) -> None:
    async with gateway.client() as client:
        for name, rule in (("hall", HALL), ("door", LINE)):
            assert (await client.put(f"{RULES}/{name}", json=rule)).status_code == 200
        for result in walk():
            await gateway.windows.write(result)
        counts = (
            await client.get("/v1/cameras/gate/counts", params={**SPAN, "rule": "door"})
        ).json()
        hits = (await client.get("/v1/cameras/gate/hits", params={"rule": "door"})).json()
        [event] = (await client.get("/v1/events", params={"zone": "hall"})).json()["items"]
        unknown = await client.get("/v1/events", params={"zone": "yard"})
    assert counts["items"] == [
        {"rule": "door", "kind": "line", "direction": "left_to_right", "class": "person", "hits": 1}
    ]
    at_text = format_time(T0 + 5 * S)
    assert hits["items"] == [
        {
            "rule": "door",
            "kind": "line",
            "version": 1,
            "camera": "gate",
            "at": at_text,
            "event_id": event["id"],
            "class": "person",
            "direction": "left_to_right",
            "value": None,
            "uncertainty": None,
            "snapshot_url": f"/v1/cameras/gate/snapshot.jpg?at={at_text}",
            "clip_url": f"/v1/cameras/gate/clip.mp4?from={format_time(T0)}"
            f"&to={format_time(T0 + 10 * S)}",
        }
    ]
    assert event["zones"] == ["hall"]
    assert unknown.status_code == 404


async def test_rule_is_applied_to_earlier_events(gateway: GatewayFixture) -> None:
    for result in walk():
        await gateway.windows.write(result)
    async with gateway.client() as client:
        await client.put(f"{RULES}/door", json=LINE)
        done = await client.post(f"{RULES}/door/evaluate", json=SPAN)
        counts = (await client.get("/v1/cameras/gate/counts", params=SPAN)).json()
        week = {"from": format_time(T0), "to": format_time(T0 + 7 * 86_400 * S)}
        long = await client.post(f"{RULES}/door/evaluate", json=week)
        inverted = await client.post(
            f"{RULES}/door/evaluate", json={"from": SPAN["to"], "to": SPAN["from"]}
        )
        missing = await client.post(f"{RULES}/none/evaluate", json=SPAN)
    assert done.json() == {"rule": "door", **SPAN, "events": 1, "hits": 1}
    assert [each["hits"] for each in counts["items"]] == [1]
    assert long.status_code == 422
    assert "24 hours" in long.json()["detail"]
    assert inverted.status_code == 422
    assert missing.status_code == 404


async def test_count_of_an_unknown_rule_or_camera_is_an_error(gateway: GatewayFixture) -> None:
    async with gateway.client() as client:
        ghost = await client.get("/v1/cameras/ghost/counts", params=SPAN)
        rule = await client.get("/v1/cameras/gate/counts", params={**SPAN, "rule": "none"})
        hits = await client.get("/v1/cameras/gate/hits", params={"rule": "none"})
        quiet = await client.get("/v1/cameras/gate/counts", params=SPAN)
    assert (ghost.status_code, rule.status_code, hits.status_code) == (404, 404, 404)
    assert quiet.json() == {"items": [], "uncountable": [], "next_cursor": None}


async def test_rules_and_results_belong_to_a_tenant(gateway: GatewayFixture) -> None:
    foreign = CameraKey("other", "gate")
    async with gateway.client() as ours, gateway.client(tenant="other") as theirs:
        await ours.put(f"{RULES}/door", json=LINE)
        for result in walk(foreign):
            await gateway.windows.write(result)
        assert (await theirs.get(RULES)).json()["items"] == []
        assert (await theirs.get("/v1/cameras/gate/hits")).json()["items"] == []
        assert (await ours.get("/v1/cameras/gate/hits")).json()["items"] == []
        assert (await theirs.get(f"{RULES}/door")).status_code == 404


async def test_crowd_result_has_no_single_event(gateway: GatewayFixture) -> None:
    async with gateway.client() as client:
        await client.put(f"{RULES}/hall", json=HALL)
        crowd = {"kind": "crowd", "zone": "hall", "count": 2}
        await client.put(f"{RULES}/many", json=crowd)
        await gateway.windows.write(make_result(0, at(0, 0.4), at(0, 0.6, ordinal=1)))
        [hit] = (await client.get("/v1/cameras/gate/hits", params={"rule": "many"})).json()["items"]
    assert (hit["event_id"], hit["value"], hit["class"]) == (None, 2.0, "")
