"""A gateway that answers questions, over a real database and a real log; its clock stands still.

Two cameras, two minutes: `gate` was dark from second 40 to 60 and has windows that nobody looked
at, `yard` has neither.
"""

from collections.abc import AsyncIterator, Mapping, Sequence
from contextlib import asynccontextmanager
from dataclasses import dataclass, replace
from datetime import UTC
from pathlib import Path
from typing import Any
from unittest.mock import AsyncMock

import httpx
from fastapi import FastAPI
from testlib.clock import FakeClock
from testlib.footage import FootageSpec, Outage, store_footage
from testlib.postgres import Installation, PostgresServer
from testlib.sample_windows import (
    GATE,
    T0,
    VERSION,
    S,
    make_contribution,
    make_result,
    make_skipped_window,
)
from tests.fakes.long_calls import long_calls
from tests.fakes.mounted_routes import mount_endpoints
from tests.fakes.picture_searches import PictureSearches

from kilocam.alerts.abilities import AbilityReader
from kilocam.alerts.saved_searches import SavedSearchStore
from kilocam.analysis import Contribution, SkipReason, TimedBox
from kilocam.analysis.on_demand.vision_worker import LocalVisionModel
from kilocam.api import Catalogue
from kilocam.api.app import PROBLEMS
from kilocam.api.authentication import SESSION_COOKIE, CallerAuthenticator
from kilocam.api.endpoints.ask.ask import AskEndpoints
from kilocam.api.endpoints.cameras.cameras import CameraEndpoints
from kilocam.api.endpoints.events.backfill import BackfillEndpoints
from kilocam.api.endpoints.events.events import EventEndpoints
from kilocam.api.endpoints.events.rules import RuleEndpoints
from kilocam.api.endpoints.footage.footage import FootageEndpoints
from kilocam.api.endpoints.search.by_words import SearchEndpoints
from kilocam.api.endpoints.search.similarity import SimilarityEndpoints
from kilocam.api.endpoints.system.analysis_stats import AnalysisEndpoints
from kilocam.api.endpoints.system.operation_states import OperationStateEndpoints
from kilocam.api.problems import ProblemTranslator, install_error_handlers
from kilocam.ask import AskService
from kilocam.ask.caller_data import RequestRules
from kilocam.cameras.ingest.tenant_networks import TenantNetworks
from kilocam.core import CameraKey, GapCause
from kilocam.core.database import TenantDatabase
from kilocam.events import (
    BackfillRequestStore,
    ChangeFeed,
    EnrichmentStore,
    EventQueries,
    RuleHitStore,
    WindowWriter,
)
from kilocam.events.reports.digest.daily_digest import DigestService
from kilocam.events.reports.digest.digest_cache import DigestCache
from kilocam.events.reports.story.facts import PathStore
from kilocam.events.state_boxes.store import StateBoxStore
from kilocam.events.visibility.camera_lookup import CameraLookup
from kilocam.events.visibility.picture_checks import PictureChecks
from kilocam.events.visual_search.picture_checks.service import PictureCheckService
from kilocam.fleet import CameraInput, Fleet, Keyring, KeyUse, Principal, Role, load_camera_rules
from kilocam.fleet.access.rate_limit import RateLimit
from kilocam.fleet.accounts import UserDirectory
from kilocam.fleet.accounts.sessions import SessionManager
from kilocam.recording.log import Archive
from kilocam.recording.playback import MediaUrlKeys, Playback
from kilocam.run.installation.installation import (
    EVENTS_MIGRATIONS,
    FLEET_MIGRATIONS,
    NOTIFICATIONS_MIGRATIONS,
)

YARD = CameraKey("default", "yard")
VAULT = CameraKey("other", "vault")
NOW = T0 + 120 * S
"""When everything is asked."""
EVERYWHERE = (0.0, 0.0, 1.0, 1.0)


def text_event(number: int, label: str, text: str, key: CameraKey = YARD) -> Contribution:
    """OCR text or speech in a window."""
    box = TimedBox(at_us=T0 + number * 2 * S, box=EVERYWHERE, score=0.8)
    return replace(
        make_contribution(number, number, key=key, label=label, ordinal=7), text=text, boxes=(box,)
    )


class _NoRecorders:
    """No recorder speaks of any camera."""

    async def figures(self) -> Mapping[CameraKey, Any]:
        return {}

    async def graph(self, _: CameraKey) -> str:
        return ""


class _NoLiveView:
    """Nothing is live here."""

    def follow(self, _: CameraKey) -> AsyncIterator[Any]:
        raise AssertionError("nobody follows")


@dataclass
class QuestionGateway:
    """The gateway and what stands behind it."""

    app: FastAPI
    sessions: SessionManager
    windows: WindowWriter
    enrichments: EnrichmentStore
    fleet: Fleet
    catalogue: Catalogue
    database: TenantDatabase

    def client(self, tenant: str = "default", role: Role = Role.VIEWER) -> httpx.AsyncClient:
        who = Principal(tenant=tenant, role=role, subject="user/test")
        return httpx.AsyncClient(
            transport=httpx.ASGITransport(self.app, raise_app_exceptions=False),
            base_url="http://kilocam.test",
            cookies={SESSION_COOKIE: self.sessions.issue(who)},
            timeout=60,
        )

    async def ask(self, question: str, tenant: str = "default", **more) -> dict[str, Any]:
        async with self.client(tenant) as client:
            answer = await client.post("/v1/ask", json={"question": question, **more})
        assert answer.status_code == 200, answer.text
        body: dict[str, Any] = answer.json()
        return body

    async def fill(
        self, speech: str = "there is a fire", read: str = "ABC 123", waiting: Sequence[int] = ()
    ) -> None:
        """What the two cameras saw, read and heard; `waiting` windows of the yard have no row."""
        seen_at = {
            (GATE, 0): [make_contribution(0, 0, score=0.9, colours=("red",))],
            (GATE, 1): [make_contribution(0, 1, colours=("red",))],
            (GATE, 10): [make_contribution(10, 10, colours=("blue",))],
            (GATE, 15): [make_contribution(15, 15, label="car", colours=("red",))],
            (GATE, 35): [make_contribution(35, 35, label="car", colours=("blue", "white"))],
            (YARD, 5): [make_contribution(5, 5, key=YARD)],
            (YARD, 8): [text_event(8, "speech", speech)],
            (YARD, 12): [text_event(12, "text", read)],
            (YARD, 40): [make_contribution(40, 40, key=YARD, label="dog", colours=("brown",))],
            (GATE, 58): [],
            (YARD, 58): [],
        }
        for (key, number), objects in seen_at.items():
            await self.windows.write(make_result(number, *objects, key=key))
        await self.windows.skip(
            [make_skipped_window(2), make_skipped_window(3, SkipReason.OVERLOAD)]
        )
        quiet = [number for number in range(58) if number not in (3, *waiting)]
        await self.windows.skip([make_skipped_window(number, key=YARD) for number in quiet])
        await self.windows.write(make_result(4, make_contribution(4, 4, key=VAULT), key=VAULT))


@asynccontextmanager
async def question_gateway(
    postgres: PostgresServer,
    folder: Path,
    footage: Path,
    asking: AskService | None = None,
    vision=None,
) -> AsyncIterator[QuestionGateway]:
    """One of it."""
    installation = Installation(
        postgres, (FLEET_MIGRATIONS, EVENTS_MIGRATIONS, NOTIFICATIONS_MIGRATIONS)
    )
    await installation.prepare(partitions=True)
    keyring = Keyring.open(folder / "keys.json")
    key = keyring.newest(KeyUse.CAPABILITY)
    capabilities = MediaUrlKeys(current=key.id, keys={key.id: key.secret})
    archive = Archive([footage])
    async with (
        installation.database() as database,
        Playback(archive, _NoLiveView(), capabilities) as playback,
    ):
        events, sessions, fleet = (
            EventQueries(database),
            SessionManager(keyring),
            Fleet(database, keyring),
        )
        for key_ in (GATE, YARD, VAULT):
            await fleet.ensure_tenant(key_.tenant, actor="test")
            await fleet.add_camera(
                key_.tenant, CameraInput(id=key_.camera, url="rtsp://h/"), actor="test"
            )
        cameras = CameraLookup(_NoRecorders(), archive.keys, fleet, events.known_cameras)
        limit, translator = RateLimit(), ProblemTranslator(PROBLEMS)
        long = long_calls(database, fleet, folder)
        async with ChangeFeed(events) as feed:
            app, catalogue = FastAPI(), Catalogue()
            install_error_handlers(app, translator)
            CameraEndpoints(
                fleet,
                _NoRecorders(),
                UserDirectory(fleet, folder / "users.json"),
                TenantNetworks({}),
            ).register(catalogue)
            FootageEndpoints(playback, cameras).register(catalogue)
            EventEndpoints(events, feed, cameras).register(catalogue)
            searches = PictureSearches(database)
            backfills = BackfillRequestStore(database, share=0.5)
            AnalysisEndpoints(events, cameras, backfills).register(catalogue)
            backfill = BackfillEndpoints(backfills, cameras)
            backfill.register(catalogue)
            OperationStateEndpoints(long, backfill).register(catalogue)
            hits = RuleHitStore(database, load_camera_rules)
            RuleEndpoints(fleet, hits, cameras).register(catalogue)
            asking = asking or AskService(clock=FakeClock(NOW))
            judge = PictureCheckService(
                database, searches.embedder, searches.missing, vision or LocalVisionModel(folder)
            )
            reads = searches.reads(
                fleet,
                cameras,
                statuses=_NoRecorders(),
                backfills=backfills,
                hits=hits,
                playback=playback,
                paths=PathStore(database),
                digests=DigestCache(DigestService(database, UTC, FakeClock(NOW)), fleet),
                searches=SavedSearchStore(database, events),
                pictures=PictureChecks(judge, cameras, playback),
                abilities=AbilityReader(database, lambda _: ""),
                state_boxes=StateBoxStore(database),
            )
            SearchEndpoints(reads, lambda _: UTC).register(catalogue)
            SimilarityEndpoints(reads).register(catalogue)
            preview, problems = AsyncMock(return_value=(0, None)), AsyncMock(return_value=[])
            rules = RequestRules(limit, translator.problem, preview, problems)
            AskEndpoints(asking, reads, rules, lambda _: asking.zone).register(catalogue)
            mount_endpoints(app, catalogue, CallerAuthenticator(fleet.tokens, sessions, limit))
            windows = WindowWriter(database, VERSION, rules_of=load_camera_rules)
            enrichments = EnrichmentStore(database)
            yield QuestionGateway(app, sessions, windows, enrichments, fleet, catalogue, database)


def store_two_minutes(folder: Path) -> Path:
    """The footage of both cameras."""
    dark = Outage(from_s=40, to_s=60, cause=GapCause.TIMED_OUT)
    store_footage(
        folder,
        FootageSpec(key=GATE, start_us=T0, seconds=121, outages=(dark,)),
        FootageSpec(key=YARD, start_us=T0, seconds=121),
    )
    return folder
