"""An API over a real log; its database does not answer unless the test sets up a real one."""

import asyncio
from collections.abc import AsyncIterator, Mapping
from contextlib import asynccontextmanager
from dataclasses import dataclass, field
from pathlib import Path
from zoneinfo import ZoneInfo

import httpx
import pytest
import pytest_asyncio
import uvicorn
from fastapi import FastAPI
from prometheus_client import CollectorRegistry
from testlib.footage import Change, FootageSpec, Loss, Outage, Truth, store_footage
from testlib.postgres import SECRETS
from tests.fakes.picture_searches import PictureSearches

from kilocam.api import ApiServices, Catalogue, HealthSources, make_app
from kilocam.api.authentication import SESSION_COOKIE
from kilocam.api.endpoints.accounts.sign_in_links import SignInLinkEndpoints
from kilocam.api.endpoints.accounts.tokens import TokenEndpoints
from kilocam.api.endpoints.cameras.cameras import CameraEndpoints
from kilocam.api.endpoints.footage.footage import FootageEndpoints
from kilocam.api.endpoints.search.similarity import SimilarityEndpoints
from kilocam.api.endpoints.system.models import ModelEndpoints
from kilocam.cameras.ingest.tenant_networks import TenantNetworks
from kilocam.core import CameraKey, CameraSession, GapCause, Piece
from kilocam.core.database import Shard, TenantDatabase
from kilocam.core.metrics import Metrics
from kilocam.core.types.camera_rules import Redactions
from kilocam.core.types.reported_status import ReportedCameraStatus
from kilocam.events.visibility.camera_lookup import CameraLookup
from kilocam.events.visibility.mask_access import MaskAccess
from kilocam.fleet import Fleet, FleetUnavailable, Keyring, KeyUse, Principal, Role
from kilocam.fleet.access.rate_limit import RateLimit
from kilocam.fleet.accounts import UserDirectory
from kilocam.fleet.accounts.revocations import Revocations
from kilocam.fleet.accounts.sessions import SessionManager
from kilocam.recording.log import Archive
from kilocam.recording.playback import MediaUrlKeys, Playback

YARD = CameraKey("default", "yard")
SITE_ZONE = ZoneInfo("Asia/Tokyo")
SPEC = FootageSpec(
    seconds=30,
    b_frames=2,
    changes=(Change(at_s=10),),
    losses=(Loss(at_s=15),),
    outages=(Outage(from_s=20, to_s=24, cause=GapCause.TIMED_OUT),),
)
QUIET = FootageSpec(key=YARD, seconds=6)
THEIRS = FootageSpec(key=CameraKey("other", "vault"), seconds=4)


@dataclass(frozen=True)
class Stored:
    """A log, and the footage that it contains."""

    path: Path
    truth: Truth


@pytest.fixture(scope="session")
def stored(tmp_path_factory: pytest.TempPathFactory) -> Stored:
    path = tmp_path_factory.mktemp("log")
    truth, *_ = store_footage(path, SPEC, QUIET, THEIRS)
    return Stored(path, truth)


class FakeCameraStatuses:
    """Cameras that recorders report."""

    def __init__(self) -> None:
        self.known: dict[CameraKey, ReportedCameraStatus] = {}

    async def figures(self) -> Mapping[CameraKey, ReportedCameraStatus]:
        return self.known

    async def graph(self, key: CameraKey) -> str:
        return self.known[key].graph if key in self.known else ""


@dataclass
class Replay:
    """Replays stored pieces as live footage, then waits until the test ends it."""

    archive: Archive
    over: asyncio.Event = field(default_factory=asyncio.Event)
    followers: int = 0
    pause_s: float = 0

    async def follow(self, key: CameraKey) -> AsyncIterator[tuple[CameraSession, Piece]]:
        self.followers += 1
        try:
            for part in list(self.archive.pieces(key, SPEC.start_us, SPEC.start_us + 6_000_000)):
                yield part
                await asyncio.sleep(self.pause_s)
            await self.over.wait()
        finally:
            self.followers -= 1


@dataclass
class FakeMasks:
    """Masks, as the database would return them."""

    hidden: dict[str, Redactions] = field(default_factory=dict)
    away: bool = False

    async def ask(self, _: str, camera: str) -> Redactions:
        if self.away:
            raise FleetUnavailable("the database is away")
        return self.hidden.get(camera, ())


@dataclass
class GatewayFixture:
    """The API and its services."""

    app: FastAPI
    fleet: Fleet
    sessions: SessionManager
    board: FakeCameraStatuses
    replay: Replay
    folder: Path
    masks: FakeMasks

    def cookie(self, tenant: str = "default", role: Role = Role.VIEWER) -> str:
        principal = Principal(tenant=tenant, role=role, subject="user/test")
        return self.sessions.issue(principal)

    def client(self) -> httpx.AsyncClient:
        """Nobody's client."""
        transport = httpx.ASGITransport(self.app, raise_app_exceptions=False)
        return httpx.AsyncClient(transport=transport, base_url="http://kilocam.test")

    def signed_in(self, tenant: str = "default", role: Role = Role.VIEWER) -> httpx.AsyncClient:
        client = self.client()
        client.cookies.set(SESSION_COOKIE, self.cookie(tenant, role))
        return client


@asynccontextmanager
async def open_gateway(
    stored: Stored, folder: Path, database: TenantDatabase, limit: RateLimit | None = None
) -> AsyncIterator[GatewayFixture]:
    keyring = Keyring.open(folder / "keys.json")
    page = folder / "page"
    (page / "assets").mkdir(parents=True)
    (page / "index.html").write_text("<!doctype html>")
    (page / "assets" / "index-1.js").write_text("1")
    archive, board = Archive([stored.path]), FakeCameraStatuses()
    replay = Replay(archive)
    key = keyring.newest(KeyUse.CAPABILITY)
    capabilities = MediaUrlKeys(current=key.id, keys={key.id: key.secret})
    fleet = Fleet(database, keyring)
    sessions = SessionManager(keyring, spent=Revocations(folder / "signed-out.json"))
    masks = FakeMasks()
    views = MaskAccess(masks.ask, folder / "masks.json")
    async with Playback(archive, replay, capabilities, masks=views.masks) as playback:
        cameras = CameraLookup(board, archive.keys, fleet, views=views)
        catalogue = Catalogue()
        CameraEndpoints(
            fleet, board, UserDirectory(fleet, folder / "users.json"), TenantNetworks({})
        ).register(catalogue)
        SignInLinkEndpoints(sessions).register(catalogue)
        FootageEndpoints(playback, cameras).register(catalogue)
        TokenEndpoints(fleet, sessions).register(catalogue)
        SimilarityEndpoints(PictureSearches(database).reads(fleet, cameras)).register(catalogue)

        async def told() -> str | None:
            file = folder / "models.json"
            return file.read_text() if file.exists() else None

        ModelEndpoints(told).register(catalogue)

        async def roles() -> Mapping[str, bool]:
            return {"recorder-0": True, "postgres": False}

        app = make_app(
            ApiServices(
                catalogue=catalogue,
                tokens=fleet.tokens,
                sessions=sessions,
                limit=limit or RateLimit(),
                playback=playback,
                cameras=cameras,
                health=HealthSources(
                    roles=roles, metrics_dir=folder, outputs={"ours": "default", "theirs": "other"}
                ),
                metrics=Metrics("api", CollectorRegistry()),
                page=page,
                zone_of=lambda _tenant: SITE_ZONE,
            )
        )
        yield GatewayFixture(app, fleet, sessions, board, replay, folder, masks)


@pytest.fixture
def dead_database(tmp_path: Path) -> TenantDatabase:
    """A database that does not answer."""
    return TenantDatabase((Shard(url=f"postgresql://nobody@/none?host={tmp_path}"),), SECRETS)


@pytest_asyncio.fixture
async def gateway(
    stored: Stored, tmp_path: Path, dead_database: TenantDatabase
) -> AsyncIterator[GatewayFixture]:
    async with dead_database as database, open_gateway(stored, tmp_path, database) as made:
        yield made


@dataclass
class ServedGateway:
    """The gateway on a port."""

    house: GatewayFixture
    server: uvicorn.Server
    port: int

    @property
    def url(self) -> str:
        return f"http://127.0.0.1:{self.port}"

    def live(self, camera: str) -> str:
        camera, mark, query = camera.partition("?")
        return f"ws://127.0.0.1:{self.port}/v1/cameras/{camera}/live{mark}{query}"


@pytest_asyncio.fixture
async def served(gateway: GatewayFixture) -> AsyncIterator[ServedGateway]:
    config = uvicorn.Config(
        gateway.app,
        host="127.0.0.1",
        port=0,
        log_config=None,
        access_log=False,
        ws="websockets-sansio",
        ws_per_message_deflate=False,
        lifespan="off",
        timeout_graceful_shutdown=2,
    )
    server = uvicorn.Server(config)
    serving = asyncio.create_task(server._serve())
    async with asyncio.timeout(10):
        while not server.started:
            await asyncio.sleep(0.01)
    port = server.servers[0].sockets[0].getsockname()[1]
    try:
        yield ServedGateway(gateway, server, port)
    finally:
        server.should_exit = True
        await serving
