"""Events over HTTP: lists, one, search, accounts; live by SSE, WebSocket and long poll."""

import asyncio
import json
import socket
from collections.abc import AsyncGenerator, AsyncIterator, Mapping
from contextlib import asynccontextmanager
from dataclasses import dataclass, field, replace
from datetime import UTC
from pathlib import Path
from typing import Any
from urllib.parse import quote

import httpx
import pytest
import pytest_asyncio
import uvicorn
from fastapi import FastAPI
from testlib.postgres import Installation, PostgresServer
from testlib.sample_windows import (
    GATE,
    T0,
    VERSION,
    S,
    make_contribution,
    make_result,
    make_skipped_window,
    window_at,
)
from tests.fakes.mounted_routes import mount, mount_endpoints
from tests.fakes.picture_searches import FakeEmbedder, PictureSearches
from tests.fakes.saved_sentences import search_endpoints
from tests.fakes.sql_injection import run_as_admin
from websockets.asyncio.client import connect
from websockets.exceptions import ConnectionClosed

from kilocam import events
from kilocam.alerts.saved_searches import SavedSearchStore
from kilocam.analysis import SkipReason, StageCount, TimedBox
from kilocam.api import Catalogue
from kilocam.api.app import PROBLEMS
from kilocam.api.authentication import SESSION_COOKIE, CallerAuthenticator
from kilocam.api.endpoints.events.events import EVENT_PROBLEMS, EventEndpoints
from kilocam.api.endpoints.search.by_words import SearchEndpoints
from kilocam.api.endpoints.search.similarity import (
    MAX_UPLOADS,
    MAX_UPLOADS_PER_TENANT,
    SimilarityEndpoints,
)
from kilocam.api.endpoints.system.analysis_stats import AnalysisEndpoints
from kilocam.api.endpoints.system.privacy import PrivacyEndpoints
from kilocam.api.problems import ProblemTranslator, install_error_handlers
from kilocam.api.routes.alert_stream import AlertStreamRoute
from kilocam.api.routes.event_stream import EventStreamRoutes
from kilocam.core import CameraKey, format_time
from kilocam.events import (
    BackfillRequestStore,
    ChangeFeed,
    EventQueries,
    InvalidEventRequest,
    SimilarityIndex,
    WindowWriter,
)
from kilocam.events.kinds.analysis_results import ObjectEmbedding
from kilocam.events.visibility.camera_lookup import CameraLookup
from kilocam.fleet import CameraInput, Fleet, Keyring, Principal, Role
from kilocam.fleet.access.rate_limit import RateLimit
from kilocam.fleet.accounts.sessions import SessionManager
from kilocam.fleet.rules import CameraRuleStore
from kilocam.run.installation.installation import EVENTS_MIGRATIONS, FLEET_MIGRATIONS

pytestmark = pytest.mark.asyncio
SPAN = "from=2026-11-24T12:00:01Z&to=2026-11-24T12:00:00Z"
FOREIGN = CameraKey("other", "gate")


@dataclass(frozen=True)
class GatewayFixture:
    url: str
    sessions: SessionManager
    windows: WindowWriter
    likeness: SimilarityIndex
    installation: Installation
    feed: ChangeFeed
    eye: FakeImageModel
    model: FakeEmbedder

    def headers(self, tenant: str = "default", role: Role = Role.VIEWER) -> dict[str, str]:
        who = Principal(tenant=tenant, role=role, subject="user/test")
        return {"Cookie": f"{SESSION_COOKIE}={self.sessions.issue(who)}"}

    def client(self, tenant: str = "default") -> httpx.AsyncClient:
        return httpx.AsyncClient(base_url=self.url, headers=self.headers(tenant), timeout=30)

    async def fill(self) -> None:
        await self.windows.write(make_result(0, make_contribution(0, 0, score=0.9)))
        truck = make_contribution(1, 1, label="truck", score=0.6, colours=("white", "blue"))
        await self.windows.write(make_result(1, make_contribution(0, 1, colours=("red",)), truck))
        await self.windows.skip(
            [make_skipped_window(2), make_skipped_window(3, SkipReason.OVERLOAD)]
        )
        await self.windows.write(make_result(3, make_contribution(3, 3, key=FOREIGN), key=FOREIGN))


class OneRecordedCamera:
    """One camera that a recorder reports."""

    async def figures(self) -> Mapping[CameraKey, object]:
        return {CameraKey("default", "street"): None}


@dataclass(frozen=True)
class Encoded:
    model: str = "eye@1"
    vector: tuple[float, ...] = (1.0, 0.0)


@dataclass
class FakeImageModel:
    """Knows the embeddings of two pictures; the test can make requests wait."""

    opened: asyncio.Event = field(default_factory=asyncio.Event)
    boxes: list[tuple[float, ...]] = field(default_factory=list)

    def __post_init__(self) -> None:
        self.opened.set()

    async def encode(self, data: bytes, box: tuple[float, float, float, float]) -> Encoded:
        self.boxes.append(box)
        await self.opened.wait()
        looks = {b"x": (1.0, 0.0), b"y": (0.0, 1.0)}
        if data not in looks:
            raise InvalidEventRequest("this is no picture")
        return Encoded(vector=looks[data])


async def _likeness_problem() -> str:
    """An analyst with a broken model; earlier embeddings exist."""
    return "model glass: it is broken"


@asynccontextmanager
async def open_gateway(postgres: PostgresServer, folder: Path) -> AsyncIterator[GatewayFixture]:
    installation = Installation(postgres, (FLEET_MIGRATIONS, EVENTS_MIGRATIONS))
    await installation.prepare(partitions=True)
    keyring = Keyring.open(folder / "keys.json")
    async with installation.database() as database:
        await database.place_tenant("other")
        insight, sessions = EventQueries(database), SessionManager(keyring)
        fleet = Fleet(database, keyring)
        await fleet.add_camera("default", CameraInput(id="yard", url="rtsp://h/"), actor="test")
        cameras = CameraLookup(OneRecordedCamera(), lambda: (), fleet, insight.known_cameras)
        identity = CallerAuthenticator(fleet.tokens, sessions, RateLimit())
        async with ChangeFeed(insight) as feed:
            app, catalogue = FastAPI(), Catalogue()
            translator = ProblemTranslator({**PROBLEMS, **EVENT_PROBLEMS})
            install_error_handlers(app, translator)
            likeness = SimilarityIndex(database)
            model = FakeEmbedder(description="eye@1", words={"umbrella": (1.0, 0.0)})
            pictures = PictureSearches(database, model)
            EventEndpoints(insight, feed, cameras).register(catalogue)
            eye = FakeImageModel()
            reads = pictures.reads(fleet, cameras, _likeness_problem, eye.encode, events=insight)
            SearchEndpoints(reads, lambda _: UTC).register(catalogue)
            SimilarityEndpoints(reads).register(catalogue)
            PrivacyEndpoints(fleet).register(catalogue)
            AnalysisEndpoints(insight, cameras, BackfillRequestStore(database, 1.0)).register(
                catalogue
            )
            searches = SavedSearchStore(database, insight)
            search_endpoints(searches, cameras).register(catalogue)
            mount_endpoints(app, catalogue, identity)
            mount(app, EventStreamRoutes(feed, cameras, identity, translator))
            mount(app, AlertStreamRoute(searches, cameras, feed, identity))
            async with served(app) as url, pictures.missing.serving():
                windows = WindowWriter(database, VERSION)
                yield GatewayFixture(
                    url, sessions, windows, likeness, installation, feed, eye, model
                )


@pytest_asyncio.fixture
async def gateway(
    postgres: PostgresServer, tmp_path: Path, quick_feed: None
) -> AsyncIterator[GatewayFixture]:
    async with open_gateway(postgres, tmp_path) as made:
        yield made


@pytest_asyncio.fixture(scope="module", loop_scope="module")
async def filled(
    postgres: PostgresServer, tmp_path_factory: pytest.TempPathFactory
) -> AsyncIterator[GatewayFixture]:
    """One gateway with events, for the tests that change nothing."""
    async with open_gateway(postgres, tmp_path_factory.mktemp("filled")) as made:
        await made.fill()
        yield made


class served:  # noqa: N801 - reads as what it does
    """The application on a free port."""

    def __init__(self, app: FastAPI) -> None:
        config = uvicorn.Config(
            app,
            log_config=None,
            ws="websockets-sansio",
            lifespan="off",
            timeout_graceful_shutdown=1,
        )
        self._server = uvicorn.Server(config)
        self._socket = socket.create_server(("127.0.0.1", 0))
        self._serving: asyncio.Task[None] | None = None

    async def __aenter__(self) -> str:
        self._serving = asyncio.create_task(self._server._serve(sockets=[self._socket]))
        async with asyncio.timeout(10):
            while not self._server.started:
                await asyncio.sleep(0.01)
        return f"http://127.0.0.1:{self._socket.getsockname()[1]}"

    async def __aexit__(self, *_: object) -> None:
        self._server.should_exit = True
        assert self._serving is not None
        await self._serving


async def test_events_have_the_documented_shape(gateway: GatewayFixture) -> None:
    await gateway.fill()
    async with gateway.client() as client:
        listed = (await client.get("/v1/events")).json()
        [truck, person] = listed["items"]
        one = (await client.get(f"/v1/events/{person['id']}")).json()
    assert listed["next_cursor"] is None
    assert person == {
        "id": person["id"],
        "camera": "gate",
        "class": "person",
        "colours": ["red"],
        "tags": [],
        "plate": "",
        "known_plates": [],
        "plate_match": "",
        "sound": "",
        "state_box": "",
        "state": "",
        "person_event": "",
        "found_by": "",
        "face": "",
        "person_id": "",
        "name": "",
        "title": "person in red at gate",
        "score": 0.9,
        "start": format_time(T0),
        "end": format_time(T0 + 3 * S),
        "box": [0.1, 0.2, 0.25, 0.5],
        "zones": [],
        "text": [],
        "description": "",
        "described_by": "",
        "still": False,
        "source": "analysis",
        "best": format_time(T0),
        "snapshot_url": f"/v1/cameras/gate/snapshot.jpg?at={format_time(T0)}",
        "clip_url": f"/v1/cameras/gate/clip.mp4?from={format_time(T0 - 2 * S)}"
        f"&to={format_time(T0 + 5 * S)}",
    }
    assert truck["class"] == "truck"
    assert {**one, "sights": None} == {**person, "sights": None}
    assert [sight["at"] for sight in one["sights"]] == [format_time(T0 + n * S) for n in range(4)]


@pytest.mark.parametrize(
    ("query", "classes"),
    [
        ({}, ["truck", "person"]),
        ({"class": "vehicle"}, ["truck"]),
        ({"class": "person,truck", "camera": "gate"}, ["truck", "person"]),
        ({"camera": "yard"}, []),
        ({"camera": "street, yard"}, []),
        ({"from": format_time(T0 + 4 * S)}, []),
        ({"to": format_time(T0 + S)}, ["person"]),
        ({"text": "trucks"}, ["truck"]),
        ({"limit": "1"}, ["truck"]),
    ],
)
@pytest.mark.asyncio(loop_scope="module")
async def test_lists_are_filtered(
    filled: GatewayFixture, query: dict[str, str], classes: list[str]
) -> None:
    async with filled.client() as client:
        answer = await client.get("/v1/events", params=query)
        assert [item["class"] for item in answer.json()["items"]] == classes
        if cursor := answer.json()["next_cursor"]:
            rest = await client.get("/v1/events", params={**query, "cursor": cursor})
            assert [item["class"] for item in rest.json()["items"]] == ["person"]


async def test_caption_has_the_name_of_its_model(gateway: GatewayFixture) -> None:
    await gateway.fill()
    person = make_contribution(0, 0).event_id
    async with gateway.installation.database() as database:
        said = "A man carries a ladder."
        assert await events.EnrichmentStore(database).save_caption(GATE, person, said, "eye-1")
    async with gateway.client() as client:
        one = (await client.get(f"/v1/events/{person}")).json()
        answer = await client.post("/v1/search", json={"query": "someone with a ladder"})
    [found] = answer.json()["items"]
    assert found["event_id"] == person
    for shown in (one, found):
        assert shown["description"] == "A man carries a ladder."
        assert shown["described_by"] == "eye-1"
        assert shown["text"] == []


async def test_search_results_link_to_footage(gateway: GatewayFixture) -> None:
    await gateway.fill()
    async with gateway.client() as client:
        answer = await client.post(
            "/v1/search", json={"query": "a blue wooden truck at the gate last 24 hours"}
        )
        [found] = answer.json()["items"]
        nothing = await client.post(
            "/v1/search", json={"query": "truck", "classes": ["person"], "cameras": ["gate"]}
        )
    assert set(found) == {
        "score",
        "kind",
        "camera",
        "start",
        "end",
        "title",
        "text",
        "description",
        "described_by",
        "box",
        "event_id",
        "source",
        "snapshot_url",
        "clip_url",
        "by_picture",
        "near_match",
        "plate",
        "known_plates",
        "plate_match",
        "class",
        "colours",
        "tags",
        "sound",
        "state_box",
        "state",
        "person_event",
        "face",
        "person_id",
        "name",
        "found_by",
    }
    assert answer.json()["unmatched"] == ["wooden"]
    assert found["box"] == [0.1, 0.2, 0.25, 0.5]
    assert (found["kind"], found["title"], found["camera"]) == (
        "event",
        "white and blue truck at gate",
        "gate",
    )
    assert nothing.json()["items"] == []


async def test_search_returns_time_incidents_and_facets(
    gateway: GatewayFixture,
) -> None:
    await gateway.fill()
    since = format_time(T0 - S)
    async with gateway.client() as client:
        body = {"query": "gate last 24 hours", "from": since, "limit": 2, "facets": True}
        answer = (await client.post("/v1/search", json=body)).json()
        other = (await client.post("/v1/search", json={"query": "gate"})).json()
    assert answer["from"] == since
    assert answer["to"] > since
    [incident] = answer["incidents"]
    assert set(incident["event_ids"]) == {each["event_id"] for each in answer["items"]}
    assert incident["best_event_id"] == answer["items"][0]["event_id"]
    assert incident["start"] == min(each["start"] for each in answer["items"])
    assert answer["facets"]["classes"] == [
        {"value": "person", "events": 1},
        {"value": "truck", "events": 1},
    ]
    assert answer["facets"]["cameras"] == [{"value": "gate", "events": 2}]
    assert (other["from"], other["to"], other["facets"]) == (None, None, None)


async def test_speech_is_found_and_marked(gateway: GatewayFixture) -> None:
    everywhere = TimedBox(at_us=T0 + 8 * S, box=(0.0, 0.0, 1.0, 1.0), score=0.8)
    words = replace(
        make_contribution(4, 4, label="speech"), text="there is a fire", boxes=(everywhere,)
    )
    await gateway.windows.write(make_result(4, words))
    async with gateway.client() as client:
        answer = await client.post("/v1/search", json={"query": "someone said fire"})
        [event] = (await client.get("/v1/events?class=speech")).json()["items"]
    [found] = answer.json()["items"]
    assert (found["kind"], found["title"], found["text"]) == (
        "speech",
        'speech "there is a fire" at gate',
        ["there is a fire"],
    )
    assert (event["class"], event["text"], event["box"]) == (
        "speech",
        ["there is a fire"],
        [0, 0, 1, 1],
    )


HIDES_LEFT = {"kind": "mask", "polygon": [[0, 0], [0.2, 0], [0.2, 1], [0, 1]]}
HIDES_RIGHT = {"kind": "mask", "polygon": [[0.4, 0], [1, 0], [1, 1], [0.4, 1]]}
HIDES_PLATES = {"kind": "blur", "hides": ["plates"]}


@pytest.mark.parametrize(
    ("rule", "lettering", "told"),
    [
        (HIDES_LEFT, "open all day", False),
        (HIDES_RIGHT, "AB12 CDE", True),
        (HIDES_PLATES, "AB12 CDE", False),
        (HIDES_PLATES, "open all day", True),
    ],
)
async def test_texts_in_masked_areas_are_hidden_from_viewers(
    gateway: GatewayFixture, rule: dict[str, Any], lettering: str, told: bool
) -> None:
    yard = CameraKey("default", "yard")
    operator = gateway.headers(role=Role.OPERATOR)
    search = {"query": f'"{lettering}"', "facets": True}
    async with gateway.client() as client, gateway.installation.database() as database:
        await CameraRuleStore(database).put("default", "yard", "private", rule, actor="test")
        body = {"name": "letters", "query": "text"}
        assert (await client.post("/v1/searches", json=body, headers=operator)).is_success
        after = (await client.get("/v1/events/poll?wait=0")).json()["after"]
        sign = replace(make_contribution(0, 0, key=yard, label="text"), text=lettering)
        person = make_contribution(0, 0, key=yard, ordinal=1)
        await gateway.windows.write(make_result(0, sign, person, key=yard))
        said = f"A person beside a sign: {lettering}"
        assert await events.EnrichmentStore(database).save_caption(
            yard, person.event_id, said, "eye-1"
        )
        for headers, all_told in ((operator, True), (gateway.headers(), told)):
            client.headers = httpx.Headers(headers)
            listed = (await client.get("/v1/events")).json()["items"]
            polled = (await client.get("/v1/events/poll", params={"after": after})).json()["items"]
            alerts = (await client.get("/v1/alerts")).json()["items"]
            found = (await client.post("/v1/search", json=search)).json()
            similar = {each["class"]: each for each in listed}
            assert ("text" in similar) == all_told
            assert len(listed) == len(polled) == 1 + all_told
            assert len(alerts) == all_told
            assert {each["kind"] for each in found["items"]} <= {"text", "event"}
            assert bool([each for each in found["items"] if each["text"]]) == all_told
            one = await client.get(f"/v1/events/{sign.event_id}")
            assert one.status_code == (200 if all_told else 404)
            assert similar["person"]["description"] == (said if headers is operator else "")


async def test_search_does_not_reveal_masked_texts(
    gateway: GatewayFixture,
) -> None:
    yard = CameraKey("default", "yard")

    async def guess() -> list[dict[str, Any]]:
        listed = {"text": "ab12 or nike", "limit": "1"}
        async with gateway.client() as client:
            answers = [await client.get("/v1/events", params=listed)]
            for query in ("ab12 nike", "ab12"):
                asked = {"query": query, "limit": 1, "facets": True, "to": format_time(T0 + 99 * S)}
                answers.append(await client.post("/v1/search", json=asked))
        return [answer.json() for answer in answers]

    async with gateway.installation.database() as database:
        await CameraRuleStore(database).put("default", "yard", "private", HIDES_LEFT, actor="test")
    shop = replace(make_contribution(0, 0, label="text"), text="nike ab12x")
    await gateway.windows.write(make_result(0, shop, key=GATE))
    before = await guess()
    assert [len(answer["items"]) for answer in before] == [1, 1, 1]
    plates = [
        replace(make_contribution(n, n, key=yard, label="text"), text="AB12 CDE nike")
        for n in range(1, 4)
    ]
    for n, plate in enumerate(plates, 1):
        await gateway.windows.write(make_result(n, plate, key=yard))
    assert await guess() == before


async def test_window_counts_are_exact(gateway: GatewayFixture) -> None:
    await gateway.fill()
    async with gateway.client() as client:
        account = (await client.get("/v1/analysis")).json()
    assert (account["offered"], account["looked"]) == (4, 2)
    assert account["skipped"] == {"quiet": 1, "overload": 1}
    assert account["cameras"] == [
        {
            "camera": "gate",
            "offered": 4,
            "looked": 2,
            "skipped": {"quiet": 1, "overload": 1},
            "last_look": format_time(T0 + 2 * S),
            "cascade": None,
            "not_sought": [],
            "not_heard": [],
        }
    ]


async def test_stages_are_summed_and_listed_for_named_cameras(
    gateway: GatewayFixture,
) -> None:
    audit = {
        "audit": StageCount(seen=1, passed=1),
        "whole": StageCount(seen=3, passed=3, cost_us=60_000),
    }
    await gateway.fill()
    await gateway.windows.write(make_result(4, stages=audit))
    await gateway.windows.write(make_result(4, key=CameraKey("default", "street")))
    async with gateway.client() as client:
        pooled = (await client.get("/v1/analysis")).json()
        gate = (await client.get("/v1/analysis?camera=gate")).json()
        other = (await client.get("/v1/analysis?camera=street")).json()
    stages = {each["name"]: each for each in pooled["cascade"]["stages"]}
    assert list(stages) == ["gate", "detector", "whole", "audit"]
    assert stages["gate"] == {
        "name": "gate",
        "seen": 6,
        "passed": 4,
        "share": 0.66667,
        "cost_ms": None,
    }
    assert stages["whole"]["cost_ms"] == 20.0
    assert pooled["cascade"]["missed"] == {"audited": 1, "moving": 1, "low": 0.20654, "high": 1.0}
    assert [each["cascade"] for each in pooled["cameras"]] == [None, None]
    assert gate["cascade"] == gate["cameras"][0]["cascade"]
    assert gate["cascade"]["missed"]["audited"] == 1
    assert other["cascade"]["missed"] == {"audited": 0, "moving": 0, "low": 0.0, "high": 1.0}


@pytest.mark.parametrize(
    ("path", "status", "detail"),
    [
        ("/v1/events?cursor=x", 422, "cursor 'x'"),
        ("/v1/events?limit=0", 422, "limit: "),
        ("/v1/events?from=yesterday", 422, "from: "),
        ("/v1/events/1", 422, "id: "),
        (f"/v1/events?{SPAN}", 422, "'to'"),
        ("/v1/events?camera=yard,ghost", 404, "'ghost'"),
        ("/v1/events?camera=ghost&zone=drive", 404, "'ghost'"),
        ("/v1/events?zone=drive", 404, "'drive'"),
        ("/v1/events?camera=a,b", 404, "'a', 'b'"),
        ("/v1/events?camera=NO WAY", 422, "'NO WAY'"),
        ("/v1/analysis?camera=ghost", 404, "'ghost'"),
        ("/v1/events/poll?camera=ghost&wait=0", 404, "'ghost'"),
        ("/v1/events/stream?camera=ghost", 404, "'ghost'"),
        ("/v1/events?text=a%00b", 422, "text: character 2 is U+0000"),
        ("/v1/events?class=%00", 422, "class: character 1 is U+0000"),
        ("/v1/events/stream?class=%00", 422, "class: character 1 is U+0000"),
        ("/v1/events?class=dog&class=persn", 422, "'person'"),
        ("/v1/events/stream?class=persn", 422, "'person'"),
        ("/v1/events/00000000-0000-0000-0000-000000000000", 404, "does not exist"),
        ("/v1/events/poll?after=1", 422, "cursor '1'"),
        ("/v1/events/stream?after=1", 422, "cursor '1'"),
    ],
)
@pytest.mark.asyncio(loop_scope="module")
async def test_invalid_request_gives_a_one_line_error(
    filled: GatewayFixture, path: str, status: int, detail: str
) -> None:
    async with filled.client() as client:
        answer = await client.get(path)
    assert answer.status_code == status
    assert detail in answer.json()["detail"]


@pytest.mark.parametrize(
    ("body", "status", "detail"),
    [
        ({"from": format_time(T0), "to": format_time(T0)}, 422, "'to'"),
        ({"from": T0 // 1_000_000}, 422, "from: "),
        ({"to": T0 / 1_000}, 422, "to: "),
        ({"cameras": ["yard", "ghost"]}, 404, "'ghost'"),
        ({"classes": ["sound", "persn"]}, 422, "'person'"),
        ({"query": "a car on 31 february"}, 422, "31 february"),
        ({"query": "a car tomorrow"}, 422, "'tomorrow'"),
        ({"query": "a\0b"}, 422, "query: character 2 is U+0000"),
        ({"classes": ["car", "\0"]}, 422, "classes: character 1 is U+0000"),
    ],
)
@pytest.mark.asyncio(loop_scope="module")
async def test_invalid_search_is_refused(
    filled: GatewayFixture, body: dict[str, object], status: int, detail: str
) -> None:
    async with filled.client() as client:
        answer = await client.post("/v1/search", json={"query": "car", **body})
    assert answer.status_code == status
    assert detail in answer.json()["detail"]


@pytest.mark.parametrize("time", ["1900-01-01T00:00:00Z", "9999-12-30T23:59:59Z"])
async def test_extreme_times_are_allowed(gateway: GatewayFixture, time: str) -> None:
    async with gateway.client() as client:
        for path in ("/v1/events", "/v1/analysis"):
            assert (await client.get(path, params={"from": time})).status_code == 200
        ends = f"{10**18 - 1}-{'f' * 32}"
        assert (await client.get("/v1/events", params={"cursor": ends})).status_code < 500


async def test_events_of_another_tenant_are_not_visible(gateway: GatewayFixture) -> None:
    await gateway.fill()
    async with gateway.client("other") as client, gateway.client() as ours:
        [foreign] = (await client.get("/v1/events")).json()["items"]
        assert (await ours.get(f"/v1/events/{foreign['id']}")).status_code == 404
        polled = await ours.get("/v1/events/poll", params={"after": beginning(), "wait": 0})
        assert foreign["id"] not in [item["id"] for item in polled.json()["items"]]
    async with httpx.AsyncClient(base_url=gateway.url) as nobody:
        for path in ("/v1/events", "/v1/events/stream", "/v1/events/poll", "/v1/analysis"):
            assert (await nobody.get(path)).status_code == 401


def beginning() -> str:
    return f"0-{'0' * 32}"


async def test_long_poll_waits_and_continues(gateway: GatewayFixture) -> None:
    async with gateway.client() as client:
        first = (await client.get("/v1/events/poll", params={"wait": 0})).json()
        assert first["items"] == []
        waiting = asyncio.create_task(
            client.get("/v1/events/poll", params={"after": first["after"], "wait": 20})
        )
        await gateway.windows.write(make_result(0, make_contribution(0, 0)))
        second = (await waiting).json()
        assert [item["class"] for item in second["items"]] == ["person"]
        again = await client.get("/v1/events/poll", params={"after": second["after"], "wait": 0.05})
        assert again.json() == {"items": [], "after": second["after"], "silent_regions": []}


@dataclass
class Told:
    id: str
    event: dict[str, Any]


async def sse(
    client: httpx.AsyncClient, path: str, headers: dict[str, str] | None = None
) -> AsyncGenerator[Told]:
    """Events of a stream; one without a class shows that it is open."""
    async with client.stream("GET", path, headers=headers) as answer:
        assert answer.headers["content-type"].startswith("text/event-stream")
        id_, data = "", ""
        async for line in answer.aiter_lines():
            if line.startswith("id: "):
                id_ = line[4:]
            elif line.startswith("data: "):
                data = line[6:]
            elif not line:
                yield Told(id_, json.loads(data) if data else {})
                data = ""


async def test_event_stream_continues_after_the_last_event(gateway: GatewayFixture) -> None:
    async with gateway.client() as client:
        stream = sse(client, "/v1/events/stream")
        assert (await anext(stream)).event == {}
        await gateway.windows.write(make_result(0, make_contribution(0, 0)))
        told = await anext(stream)
        assert told.event["class"] == "person"
        await stream.aclose()
        await gateway.windows.write(make_result(1, make_contribution(1, 1, label="car")))
        resumed = sse(client, "/v1/events/stream", {"Last-Event-ID": told.id})
        assert (await anext(resumed)).event == {}
        assert (await anext(resumed)).event["class"] == "car"
        await resumed.aclose()


async def test_alerts_of_a_saved_search_are_streamed(gateway: GatewayFixture) -> None:
    body = {"name": "cars", "query": "a red car at the gate"}
    await gateway.windows.write(make_result(9))  # a search for an unknown camera is refused
    async with gateway.client() as client:
        assert (await client.post("/v1/searches", json=body)).status_code == 403
        operator = gateway.headers(role=Role.OPERATOR)
        saved = (await client.post("/v1/searches", json=body, headers=operator)).json()
        assert (saved["classes"], saved["cameras"], saved["words"]) == (
            ["car"],
            ["gate"],
            ["red"],
        )
        stream = sse(client, "/v1/alerts/stream")
        assert (await anext(stream)).event == {}
        car = make_contribution(0, 0, label="car", colours=("red",))
        await gateway.windows.write(make_result(0, make_contribution(0, 0, ordinal=1), car))
        told = await anext(stream)
        assert (told.event["search"], told.event["event"]["class"]) == ("cars", "car")
        assert told.id == str(told.event["id"])
        await stream.aclose()
        await gateway.windows.write(
            make_result(1, make_contribution(1, 1, label="car", colours=("red",)))
        )
        resumed = sse(client, "/v1/alerts/stream", {"Last-Event-ID": told.id})
        assert (await anext(resumed)).event["id"] > int(told.id)
        await resumed.aclose()
        listed = (await client.get("/v1/alerts")).json()
        assert [each["event"]["class"] for each in listed["items"]] == ["car", "car"]
        assert (await client.get("/v1/alerts/stream?after=x")).status_code == 422
        assert (await client.delete("/v1/searches/cars", headers=operator)).status_code == 204
        for name in ("red/white van", "vans\nof the shop\n", "/", "100 %2F"):
            van = {"name": name, "query": "red or white van"}
            assert (await client.post("/v1/searches", json=van, headers=operator)).is_success
            gone = await client.delete(f"/v1/searches/{quote(name, safe='')}", headers=operator)
            assert gone.status_code == 204, name
        dots = {"name": "..", "query": "van"}  # browsers take it for the folder above
        assert (await client.post("/v1/searches", json=dots, headers=operator)).status_code == 422
        assert (await client.get("/v1/alerts")).json()["items"] == []


async def test_removed_camera_with_events_is_known(
    gateway: GatewayFixture,
) -> None:
    await gateway.windows.write(
        make_result(0, make_contribution(0, 0))
    )  # of the gate, which is in no fleet
    counts = "delete from kilocam.window_count"  # its account is older than is kept
    await run_as_admin(gateway.installation, counts)
    async with gateway.client() as client:
        listed = await client.get("/v1/events?camera=gate")
        assert [each["camera"] for each in listed.json()["items"]] == ["gate"]
        stream = sse(client, "/v1/events/stream?camera=gate")
        assert (await anext(stream)).event == {}
        await stream.aclose()


async def test_streams_end_when_the_api_stops(gateway: GatewayFixture) -> None:
    async with gateway.client() as client, asyncio.timeout(10):
        stream = sse(client, "/v1/events/stream")
        await anext(stream)
        polling = asyncio.create_task(client.get("/v1/events/poll", params={"wait": 20}))
        await asyncio.sleep(0.2)
        assert not polling.done()
        gateway.feed.stop()
        assert [told.event async for told in stream] == [{}]
        assert (await polling).json()["items"] == []


async def test_stream_ends_after_sign_out(gateway: GatewayFixture) -> None:
    async with gateway.client() as client:
        stream = sse(client, "/v1/events/stream")
        assert (await anext(stream)).event == {}
        cookie = client.headers["Cookie"].removeprefix(f"{SESSION_COOKIE}=")
        gateway.sessions.end(gateway.sessions.verify(cookie))
        await gateway.windows.write(make_result(0, make_contribution(0, 0)))
        with pytest.raises(StopAsyncIteration):
            await anext(stream)


async def test_websocket_filters_events_and_needs_authentication(gateway: GatewayFixture) -> None:
    url = gateway.url.replace("http", "ws") + "/v1/events/ws"
    async with connect(f"{url}?class=car", additional_headers=gateway.headers()) as listener:
        assert json.loads(await listener.recv())["event"] is None
        await gateway.windows.write(make_result(0, make_contribution(0, 0)))
        await gateway.windows.write(make_result(1, make_contribution(1, 1, label="car"), key=GATE))
        told = (json.loads(message)["event"] async for message in listener)
        first = await anext(event async for event in told if event is not None)
        assert first["class"] == "car"  # places passed without one of it are told as none
    async with connect(url) as stranger:
        assert json.loads(await stranger.recv())["status"] == 401
        with pytest.raises(ConnectionClosed):
            await stranger.recv()
        assert stranger.close_code == 4401


async def _shown(
    gateway: GatewayFixture, number: int, vector: tuple[float, ...], **more: Any
) -> str:
    """Store an event with this embedding; return its id."""
    one = make_contribution(number, number, **more)
    await gateway.windows.write(make_result(number, one))
    await gateway.likeness.save(
        ObjectEmbedding(
            window=window_at(number),
            event_id=one.event_id,
            label=one.label,
            at_us=window_at(number).start_us,
            model="eye@1",
            vector=vector,
        )
    )
    return one.event_id


async def test_search_finds_events_by_embeddings(gateway: GatewayFixture) -> None:
    looks = ((0.0, 1.0), (1.0, 0.0), (0.8, 0.6))
    far, first, second = [await _shown(gateway, n, vector) for n, vector in enumerate(looks)]
    car = await _shown(gateway, 3, (1.0, 0.0), label="car", colours=("red",))
    async with gateway.client() as client:

        async def found(query: str, **more: object) -> list[tuple[str, str]]:
            body = {"query": query, "limit": 3} | more
            answer = (await client.post("/v1/search", json=body)).json()
            return [(item["event_id"], item["kind"]) for item in answer["items"]]

        assert await found("person with an umbrella") == [
            (first, "event"),
            (second, "event"),
            (far, "event"),
        ]
        assert (await found("red umbrella"))[0] == (car, "event")  # by a word and by its look
        later = format_time(window_at(2).start_us)
        assert await found("person with an umbrella", **{"from": later}) == [(second, "event")]
        assert await found("umbrella by boat") == []
        assert len(await found("person")) == 3  # asks for no look


async def test_description_has_good_matches_or_says_that_there_is_none(
    gateway: GatewayFixture,
) -> None:
    model = gateway.model
    model.scale, model.neutral, model.words["ladder"] = 10.0, (0.6, 0.8), (-1.0, 0.0)
    plain = await _shown(gateway, 0, (0.6, 0.8))
    umbrella = await _shown(gateway, 1, (1.0, 0.0))
    late, gone = (make_contribution(n, n) for n in (2, 3))
    await gateway.windows.write_all([make_result(2, late), make_result(3, gone)])
    model.pictures[late.event_id] = (0.99, 0.14)
    async with gateway.client() as client:

        async def search(query: str, **more: object) -> dict[str, Any]:
            return (await client.post("/v1/search", json={"query": query} | more)).json()

        async with model.busy:
            first = await search("Show me a man with an umbrella at gate this week", wait=0)
        assert "a man with an umbrella" in model.texts
        assert (first["pictures"]["unchecked"], first["unmatched"]) == (2, [])
        assert "2 events are not checked yet" in first["note"]
        await search("man with an umbrella", wait=30)
        found = await search("man with an umbrella", facets=True)
        newest = await search("man with an umbrella", order="time")
        nothing = await search("woman with a ladder")
    assert [(e["event_id"], e["by_picture"]) for e in found["items"]] == [
        (umbrella, True),
        (late.event_id, True),
    ]
    assert (found["pictures"]["unchecked"], found["pictures"]["without_picture"]) == (0, 1)
    assert (found["facets"]["events"], found["pictures"]["closest"]) == (2, [])
    assert [each["event_id"] for each in newest["items"]] == [late.event_id, umbrella]
    assert model.embedded == [gone.event_id, late.event_id]  # the newest first, and each once
    assert (nothing["items"], nothing["note"][:14]) == ([], "No good match.")
    assert nothing["pictures"]["closest"][0]["event_id"] == plain


@pytest.mark.parametrize(
    ("rule", "is_found"), [(HIDES_LEFT, False), (HIDES_PLATES, False), (None, True)]
)
async def test_description_does_not_reveal_what_a_mask_hides(
    gateway: GatewayFixture, rule: dict[str, Any] | None, is_found: bool
) -> None:
    gateway.model.scale, gateway.model.neutral = 10.0, (0.6, 0.8)
    yard = CameraKey("default", "yard")
    person = make_contribution(0, 0, key=yard)
    gateway.model.pictures[person.event_id] = (1.0, 0.0)
    await gateway.windows.write(make_result(0, person, key=yard))
    async with gateway.client() as client, gateway.installation.database() as database:
        if rule:
            await CameraRuleStore(database).put("default", "yard", "private", rule, actor="test")
        body, operator = {"query": "umbrella", "wait": 30}, gateway.headers(role=Role.OPERATOR)
        assert (await client.post("/v1/search", json=body, headers=operator)).json()["items"]
        answer = (await client.post("/v1/search", json=body)).json()
    assert (bool(answer["items"]), answer["pictures"]["closest"]) == (is_found, [])


async def test_route_has_likely_sightings_until_it_is_switched_off(gateway: GatewayFixture) -> None:
    looks = ((0.99, 0.14), (0.0, 1.0), (1.0, 0.0), (0.96, 0.28))
    before, _, start, after = [await _shown(gateway, n, vector) for n, vector in enumerate(looks)]
    paths = [f"/v1/events/{start}/{name}" for name in ("route", "similar")]
    admin, off = gateway.headers(role=Role.ADMIN), {"routes": False}
    async with gateway.client() as client:
        route = (await client.get(paths[0])).json()
        assert (await client.put("/v1/privacy", json=off)).status_code == 403
        changed = (await client.put("/v1/privacy", json=off, headers=admin)).json()
        refused = [await client.get(path, headers=admin) for path in paths]
        jpeg = {"Content-Type": "image/jpeg"}
        refused.append(await client.post("/v1/search/picture", content=b"x", headers=jpeg))
    assert [(each["id"], each["reason"]) for each in route["items"]] == [
        (before, "appearance"),
        (start, "start"),
        (after, "appearance"),
    ]
    assert changed == {"plates": True, "routes": False, "face_cameras": []}
    assert [(e.status_code, "switched off" in e.text) for e in refused] == [(403, True)] * 3


async def test_similar_events_have_a_similarity(gateway: GatewayFixture) -> None:
    looks = ((1.0, 0.0), (0.8, 0.6), (0.0, 1.0))
    ids = [await _shown(gateway, number, vector) for number, vector in enumerate(looks)]
    first = f"/v1/events/{ids[0]}"
    async with gateway.client() as client, gateway.client("other") as stranger:
        answer = (await client.get(f"{first}/similar")).json()
        near, far = answer["items"]
        event = (await client.get(f"/v1/events/{ids[1]}")).json()
        later = format_time(window_at(2).start_us)
        since = (await client.get(f"{first}/similar", params={"from": later})).json()
        long = await client.get(f"{first}/similar?from=2020-01-01T00:00:00Z")
        unknown = await client.get(f"{first}/similar?camera=nowhere")
        foreign = await stranger.get(f"{first}/similar")
    del event["sights"]
    assert near == event | {"likeness": 0.8}  # vectors have three digits
    assert (far["id"], far["likeness"]) == (ids[2], 0.0)
    assert answer["next_cursor"] is None
    assert [item["id"] for item in since["items"]] == [ids[2]]
    assert (long.status_code, unknown.status_code, foreign.status_code) == (422, 404, 404)
    assert "31d" in long.json()["detail"]
    assert "glass" not in foreign.json()["detail"]


async def test_search_by_picture_finds_similar_events(gateway: GatewayFixture) -> None:
    looks = ((1.0, 0.0), (0.8, 0.6), (0.0, 1.0))
    ids = [await _shown(gateway, number, vector) for number, vector in enumerate(looks)]
    car = await _shown(gateway, 3, (1.0, 0.0), label="car")
    span = {"from": format_time(T0), "to": format_time(window_at(9).start_us)}
    async with gateway.client() as client, gateway.client("other") as stranger:

        async def found(picture: bytes, **more: str) -> list[tuple[str, float]]:
            answer = await client.post("/v1/search/picture", content=picture, params=span | more)
            assert answer.status_code == 200, answer.text
            return [(item["id"], item["likeness"]) for item in answer.json()["items"]]

        person = {"class": "person"}
        assert await found(b"x", **person) == [(ids[0], 1.0), (ids[1], 0.8), (ids[2], 0.0)]
        assert await found(b"y", limit="1") == [(ids[2], 1.0)]
        assert await found(b"x", box="0.5,0,0.25,1", **{"class": "vehicle"}) == [(car, 1.0)]
        later = format_time(window_at(2).start_us)
        assert await found(b"x", **person, **{"from": later}) == [(ids[2], 0.0)]
        theirs = await stranger.post("/v1/search/picture", content=b"x", params=span)
    assert gateway.eye.boxes == [(0, 0, 1, 1), (0, 0, 1, 1), (0.5, 0, 0.25, 1), *[(0, 0, 1, 1)] * 2]
    assert theirs.status_code == 503  # nothing, while nothing is kept, would say too much
    assert "model glass: it is broken" in theirs.json()["detail"]


@pytest.mark.parametrize(
    ("query", "picture", "status", "says"),
    [
        ("", b"a text", 422, "picture"),
        ("?box=1,2", b"x", 422, "box: '1,2'"),
        ("?box=0.5,0,0.6,1", b"x", 422, "box: "),
        ("?box=nan,0,1,1", b"x", 422, "box: "),
        ("?from=2020-01-01T00:00:00Z", b"x", 422, "31d"),
        (f"?{SPAN}", b"x", 422, "'to'"),
        ("?camera=nowhere", b"x", 404, "'nowhere'"),
        ("?limit=0", b"x", 422, "limit"),
    ],
)
@pytest.mark.asyncio(loop_scope="module")
async def test_invalid_search_by_picture_is_refused(
    filled: GatewayFixture, query: str, picture: bytes, status: int, says: str
) -> None:
    async with filled.client() as client:
        answer = await client.post(f"/v1/search/picture{query}", content=picture)
    assert answer.status_code == status
    assert says in answer.json()["detail"]


async def test_uploads_of_a_tenant_are_limited(
    gateway: GatewayFixture,
) -> None:
    gateway.eye.opened.clear()
    async with gateway.client() as client, gateway.client("other") as neighbour:

        async def send(by: httpx.AsyncClient) -> int:
            return (await by.post("/v1/search/picture", content=b"no picture")).status_code

        waiting = [asyncio.create_task(send(client)) for _ in range(MAX_UPLOADS_PER_TENANT)]
        async with asyncio.timeout(20):
            while len(gateway.eye.boxes) < MAX_UPLOADS_PER_TENANT:
                await asyncio.sleep(0.01)
        assert await send(client) == 503
        theirs = asyncio.create_task(send(neighbour))
        async with asyncio.timeout(20):
            while len(gateway.eye.boxes) <= MAX_UPLOADS_PER_TENANT:
                await asyncio.sleep(0.01)
        gateway.eye.opened.set()
        assert await asyncio.gather(*waiting, theirs) == [422] * (MAX_UPLOADS_PER_TENANT + 1)
        assert await send(client) == 422  # there is room again
    assert MAX_UPLOADS > MAX_UPLOADS_PER_TENANT


async def test_error_says_why_an_event_has_no_embedding(gateway: GatewayFixture) -> None:
    one = make_contribution(0, 0)
    await gateway.windows.write(make_result(0, one))
    await _shown(gateway, 1, (1.0, 0.0))
    async with gateway.client() as client:
        answer = await client.get(f"/v1/events/{one.event_id}/similar")
    assert answer.status_code == 404
    assert answer.json()["detail"].endswith("model glass: it is broken")


async def test_search_with_a_time_has_pages_of_all_matches(gateway: GatewayFixture) -> None:
    for number in range(5):
        await gateway.windows.write(
            make_result(number, make_contribution(number, number, label="car"))
        )
    found: list[str] = []
    async with gateway.client() as client:
        body = {"query": "cars in the last hour", "limit": 2}
        while True:
            page = (await client.post("/v1/search", json=body)).json()
            found += [each["start"] for each in page["items"]]
            if page["more"] is None:
                break
            body["cursor"] = page["more"]
        newest = (await client.post("/v1/search", json={"query": "car", "order": "time"})).json()
    assert len(found) == 5
    assert found == sorted(found)
    assert [each["start"] for each in newest["items"]] == found[::-1]
    assert newest["note"] == ""
