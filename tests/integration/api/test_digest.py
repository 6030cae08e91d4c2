"""The digest of a day over HTTP."""

import asyncio
from collections.abc import AsyncIterator, Mapping
from dataclasses import dataclass
from datetime import timedelta
from pathlib import Path

import httpx
import pytest
import pytest_asyncio
from fastapi import FastAPI
from testlib.clock import FakeClock
from testlib.postgres import Installation, PostgresServer
from testlib.sample_windows import GATE, VERSION, S
from tests.fakes.database_templates import filled_installation
from tests.fakes.mounted_routes import mount_endpoints
from tests.fakes.picture_searches import PictureSearches
from tests.fakes.sql_injection import run_as_admin
from tests.integration.events.camera_days import (
    BERLIN,
    DAY,
    hourly_results,
    make_week,
    result_with_events,
    site_time_us,
    week_before,
)

from kilocam.api import Catalogue
from kilocam.api.app import PROBLEMS
from kilocam.api.authentication import SESSION_COOKIE, CallerAuthenticator
from kilocam.api.endpoints.reports.digest import DigestEndpoints
from kilocam.api.problems import ProblemTranslator, install_error_handlers
from kilocam.core import CameraKey, format_time
from kilocam.events import WindowWriter
from kilocam.events.reports.digest.daily_digest import DigestService
from kilocam.events.reports.digest.digest_cache import DigestCache
from kilocam.events.visibility.camera_lookup import CameraLookup
from kilocam.fleet import CameraInput, Fleet, Keyring, Principal, Role
from kilocam.fleet.access.rate_limit import RateLimit
from kilocam.fleet.accounts.sessions import SessionManager
from kilocam.run.installation.installation import (
    EVENTS_MIGRATIONS,
    FLEET_MIGRATIONS,
    NOTIFICATIONS_MIGRATIONS,
)

pytestmark = pytest.mark.asyncio
NEXT = DAY + timedelta(days=1)
BEAR_US = site_time_us(3) + 2 * S


class NoRecorders:
    """No recorder reports a camera."""

    async def figures(self) -> Mapping[CameraKey, object]:
        return {}


@dataclass(frozen=True)
class GatewayFixture:
    client: httpx.AsyncClient
    """A viewer's."""
    windows: WindowWriter
    clock: FakeClock


async def create_week(installation: Installation) -> None:
    async with installation.control() as control:
        await make_week(control)


@pytest_asyncio.fixture
async def gateway(postgres: PostgresServer, tmp_path: Path) -> AsyncIterator[GatewayFixture]:
    """The day after; eight days of the gate, and one bear."""
    installation = await filled_installation(
        postgres, (FLEET_MIGRATIONS, EVENTS_MIGRATIONS, NOTIFICATIONS_MIGRATIONS), create_week
    )
    keyring = Keyring.open(tmp_path / "keys.json")
    async with installation.database() as database:
        fleet, sessions = Fleet(database, keyring), SessionManager(keyring)
        await fleet.add_camera("default", CameraInput(id="gate", url="rtsp://h/"), actor="test")
        await run_as_admin(installation, "update kilocam.camera set created = '2026-10-01'")
        first, *_ = week_before()
        made = [
            *hourly_results(GATE, site_time_us(0, day=first), site_time_us(0, day=NEXT)),
            result_with_events(GATE, BEAR_US, "bear"),
        ]
        assert await WindowWriter(database, VERSION).write_many(made) == ([], [])
        app, catalogue = FastAPI(), Catalogue()
        install_error_handlers(app, ProblemTranslator(PROBLEMS))
        clock = FakeClock(site_time_us(7, day=NEXT))
        cameras = CameraLookup(NoRecorders(), frozenset, fleet)
        digests = DigestCache(DigestService(database, BERLIN, clock), fleet, clock)
        reads = PictureSearches(database).reads(fleet, cameras, digests=digests)
        DigestEndpoints(reads, lambda _: BERLIN).register(catalogue)
        mount_endpoints(app, catalogue, CallerAuthenticator(fleet.tokens, sessions, RateLimit()))
        who = Principal(tenant="default", role=Role.VIEWER, subject="user/test")
        async with httpx.AsyncClient(
            transport=httpx.ASGITransport(app, raise_app_exceptions=False),
            base_url="http://kilocam.test",
            cookies={SESSION_COOKIE: sessions.issue(who)},
        ) as client:
            yield GatewayFixture(client, WindowWriter(database, VERSION), clock)


@pytest.fixture
def client(gateway: GatewayFixture) -> httpx.AsyncClient:
    return gateway.client


async def test_digest_is_cached_for_a_minute(gateway: GatewayFixture) -> None:
    async def events() -> int:
        digest = (await gateway.client.get("/v1/digest")).json()
        return int(digest["events"])

    assert await events() == 1
    await gateway.windows.write(result_with_events(GATE, BEAR_US + 60 * S, "bear"))
    assert await events() == 1
    gateway.clock.advance(61 * S)
    assert await events() == 2


async def test_digests_at_once_are_limited(client: httpx.AsyncClient) -> None:
    days = [f"/v1/digest?day=2026-10-{day}" for day in range(18, 27)]
    answers = await asyncio.gather(*map(client.get, days))
    assert sorted(each.status_code for each in answers) == [*[200] * 8, 503]


async def test_digest_of_yesterday_links_to_footage(client: httpx.AsyncClient) -> None:
    answer = await client.get("/v1/digest")
    assert answer.status_code == 200, answer.text
    digest = answer.json()
    [bear], [incident] = digest.pop("unusual"), digest.pop("incidents")
    assert incident["event"]["id"] == bear["event"]["id"]
    assert incident["importance"]["reasons"] == ["rare here at this hour"]
    assert digest == {
        "silent_regions": [],
        "note": "",
        "day": "2026-10-25",
        "from": format_time(site_time_us(0)),
        "to": format_time(site_time_us(0, day=NEXT)),
        "whole": True,
        "unusual_more": 0,
        "compared": 7,
        "events": 1,
        "classes": [{"class": "bear", "events": 1}],
        "cameras": [{"camera": "gate", "events": 1}],
        "coverage": {
            "cameras": 1,
            "looked": 26,
            "skipped": {},
            "missing": [],
            "missing_cameras": 0,
        },
    }
    event = bear.pop("event")
    assert bear == {
        "what": "1 bear at gate at night, none at that time on the 7 days before",
        "kind": "new",
        "camera": "gate",
        "class": "bear",
        "part": "night",
        "events": 1,
        "usual": 0,
    }
    assert event["start"] == format_time(BEAR_US)
    assert event["clip_url"].startswith("/v1/cameras/gate/clip.mp4?from=2026-10-25T")


async def test_digest_of_today_is_marked_as_incomplete(client: httpx.AsyncClient) -> None:
    digest = (await client.get("/v1/digest?day=2026-10-26")).json()
    assert not digest["whole"]
    [gate] = digest["coverage"]["missing"]
    assert gate["dark"] == [
        {
            "start": format_time(site_time_us(0, day=NEXT)),
            "end": format_time(site_time_us(7, day=NEXT)),
        }
    ]


async def test_invalid_day_is_refused(client: httpx.AsyncClient) -> None:
    for day, status, said in [
        ("2026-10-27", 422, "2026-10-27 has not begun: ask for 2026-10-26 or a day before"),
        ("2020-01-01", 404, "the first day is 2026-10-18"),
        ("yesterday", 422, "there is no day 'yesterday': write it as 2026-12-18"),
        ("2026-02-30", 422, "there is no day '2026-02-30': write it as 2026-12-18"),
        ("20261218", 422, "there is no day '20261218': write it as 2026-12-18"),
    ]:
        answer = await client.get("/v1/digest", params={"day": day})
        assert answer.status_code == status, day
        assert said in answer.text
