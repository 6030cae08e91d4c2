"""Describes incidents: in idle time by importance, and at once if somebody opens one.

The description is stored with the incident's main event, so search, masks, erasure and retention
treat it as a part of that event. The queue is in memory; after a start, the last changes fill it.
"""

import asyncio
import logging
import math
import time
from collections import Counter, defaultdict
from collections.abc import Awaitable, Callable, Collection
from dataclasses import dataclass, field, replace
from datetime import UTC, datetime, tzinfo
from functools import partial

from kilocam.core import (
    HOUR_US,
    CameraKey,
    EventSource,
    KilocamError,
    RetryDelay,
    now_us,
    skip_partial_outage,
)
from kilocam.core.background import share_calls
from kilocam.core.cache import Cache
from kilocam.core.llm import LlmError
from kilocam.core.types.geometry import Box
from kilocam.events.kinds.analysis_results import CaptionReservation
from kilocam.events.kinds.model_states import LARGE_VISION_MODEL
from kilocam.events.reports.descriptions.looks import IncidentLook
from kilocam.events.reports.review.service import ReviewService
from kilocam.events.reports.review.types import IncidentCard
from kilocam.events.reports.story.facts import StoryFacts
from kilocam.events.reports.story.importance import judge_incident, rank_subject
from kilocam.events.reports.story.sentences import is_scenery
from kilocam.events.search.event_queries import EventQueries
from kilocam.events.search.incidents import QUIET_US, STEP_US
from kilocam.events.store.enrichments import EnrichmentStore
from kilocam.events.visibility.audience import for_outside, show_to_audience
from kilocam.events.visibility.camera_lookup import CameraLookup
from kilocam.events.visual_search.picture_checks.interfaces import VisionModel
from kilocam.events.weak_classes import sure_label
from kilocam.fleet.linked_sites import SiteDirectory
from kilocam.media.codecs import ObjectCrop
from kilocam.recording.playback import Playback, PlaybackError, masked_view

_log = logging.getLogger(__name__)
_POLL_S, _POLL_PER_TENANT_S = 5.0, 0.05
_MAX_WAITING = 100
"""Incidents of a tenant. The least important ones are dropped, until somebody opens them."""
_MAX_TRIED = 10_000
_ROUTINE_SHARE, _OLD_SHARE = 0.8, 0.5
"""Of the daily limit. The rest stays for important incidents, and for those that are opened."""


@dataclass(frozen=True, slots=True, kw_only=True)
class DescribingModels:
    """`awaited` and `idle` are the built-in model in two workers."""

    awaited: VisionModel
    idle: VisionModel
    connected: VisionModel | None
    per_day: int
    """For the connected model. 0 switches all descriptions off."""
    rest: float = 0.0
    """Pause after a description in idle time, as a multiple of its time."""

    @property
    def has_built_in(self) -> bool:
        """The smaller built-in model invents too much."""
        return self.awaited.name() == LARGE_VISION_MODEL

    @property
    def has_any(self) -> bool:
        """Whether one of them can describe now."""
        sees = self.connected is not None and not self.connected.is_blind
        return self.per_day > 0 and (sees or self.has_built_in)


@dataclass(eq=False, kw_only=True)
class IncidentDescriber:
    """`counts` has `asked` for each look of a model, and how incidents have ended.

    That is `described`, `nothing`, `needless`, `over_budget`, `unreadable`, `gone` or `failed_…`.
    """

    models: DescribingModels
    review: ReviewService
    events: EventQueries
    store: EnrichmentStore
    cameras: CameraLookup
    playback: Playback
    sites: SiteDirectory
    zone_of: Callable[[str], tzinfo]
    counts: Counter[str] = field(default_factory=Counter)

    def __post_init__(self) -> None:
        self._since: dict[str, int] = {}
        self._waiting = defaultdict[str, set[tuple[str, int]]](set)
        self._tried = Cache[tuple[str, bool], None](_MAX_TRIED)
        """Events that are not tried again for an hour: in idle time, or when they are opened."""
        self._describe_shared = share_calls(partial(self._describe, is_opened=True))

    async def run(self, list_tenants: Callable[[], Awaitable[Collection[str]]]) -> None:
        """Work until cancelled. Tenants take turns."""

        async def work() -> None:
            while self.models.has_any:
                tenants, has_worked = await list_tenants(), False
                for tenant in tenants:
                    with skip_partial_outage():
                        has_worked |= await self.describe_next(tenant)
                if not has_worked:
                    await asyncio.sleep(_POLL_PER_TENANT_S * len(tenants))
                    return
                retry.succeeded()

        retry = RetryDelay(_log, "describing incidents", first_s=2, longest_s=300)
        await retry.repeat(work, every_s=_POLL_S)

    async def describe_next(self, tenant: str) -> bool:
        """Describe a tenant's most important incident that is over; False if there is none."""
        changed, since = await self.review.list_undescribed(tenant, self._since.get(tenant, 0))
        zone = self.zone_of(tenant)
        cards = await self.review.cards_at(tenant, changed | self._waiting[tenant])
        waiting = [
            (e, e.story) for e in cards if e.story and await self._is_wanted(tenant, e.story)
        ]
        waiting.sort(
            key=lambda e: (-judge_incident(e[1], zone).points, rank_subject(e[1].events[0]))
        )
        del waiting[_MAX_WAITING:]
        self._since[tenant] = since
        self._waiting[tenant] = {(e.parts[0].camera, e.parts[0].start_us) for e, _ in waiting}
        if not (facts := next((story for card, story in waiting if _is_over(card)), None)):
            return False
        begun_s = time.monotonic()
        await self._describe(tenant, facts, is_opened=False)
        await asyncio.sleep(self.models.rest * (time.monotonic() - begun_s))
        return True

    async def describe_now(self, tenant: str, facts: StoryFacts) -> bool:
        """Describe an incident unless that is done; False if that was not tried, or has failed."""
        if not (self.models.has_any and await self._is_wanted(tenant, facts, is_opened=True)):
            return False
        try:
            await self._describe_shared(
                tenant, StoryFacts(events=facts.events[:1], path=facts.path)
            )
        except KilocamError as error:  # endpoint and worker report themselves to Health
            _log.warning("tenant %s: an incident was not described: %s", tenant, error)
            return False
        return True

    async def _is_wanted(self, tenant: str, facts: StoryFacts, *, is_opened: bool = False) -> bool:
        """A site describes its own incidents."""
        main = facts.events[0]
        return (
            not (main.described_by or (main.id, is_opened) in self._tried)
            and main.source is EventSource.ANALYSIS
            and bool(main.shows_object and sure_label(main) and not is_scenery(main, facts.path))
            and not any(main.camera in each.cameras for each in await self.sites.sites(tenant))
        )

    async def _describe(self, tenant: str, facts: StoryFacts, *, is_opened: bool) -> None:
        main, share = facts.events[0], 1.0
        if not (is_opened or judge_incident(facts, self.zone_of(tenant)).is_important):
            share = _OLD_SHARE if main.end_us < now_us() - HOUR_US else _ROUTINE_SHARE
        built_in = self.models.awaited if is_opened else self.models.idle
        self._tried.put((main.id, is_opened), None, lifetime_us=HOUR_US)
        try:
            outcome = await self._ask_and_store(
                CameraKey(tenant, main.camera), facts, built_in, share
            )
        except PlaybackError:
            outcome = "unreadable"
        except LlmError as error:
            self.counts[f"failed_{error.trouble}"] += 1
            if not error.is_charged:
                self._tried.drop((main.id, is_opened))
            raise
        self.counts[outcome] += 1

    async def _ask_and_store(
        self, key: CameraKey, facts: StoryFacts, built_in: VisionModel, share: float
    ) -> str:
        main, connected = facts.events[0], self.models.connected
        if not await self.store.needs_caption(key, main.id):
            return "needless"
        if (shown := await self._without_hidden(key, facts)) is None:
            return "needless"
        text, model = None, built_in
        if connected and not connected.is_blind:
            look = await self._open_look(key, shown, has_blurs=True)
            text, model = await self._ask_connected(key, look, connected, share), connected
        if not text and self.models.has_built_in:
            self.counts["asked"] += 1
            look = await self._open_look(key, shown, has_blurs=False)
            text, model = await look.ask_small_model(built_in), built_in
        if text is None:
            return "over_budget"
        is_saved = await self.store.save_caption(key, main.id, text, model.name())
        return "nothing" if not text else "described" if is_saved else "gone"

    async def _ask_connected(
        self, key: CameraKey, look: IncidentLook, model: VisionModel, share: float
    ) -> str | None:
        """None if the limit is used up. It is counted first, so that it holds after a crash."""
        day = datetime.fromtimestamp(now_us() / 1e6, UTC).date()
        limit, jpegs = math.ceil(share * self.models.per_day), await look.read_pictures()
        reserved = await self.store.reserve_caption(key, look.facts.events[0].id, day, limit)
        if reserved is not CaptionReservation.GIVEN:
            return None
        self.counts["asked"] += 1
        try:
            return await look.ask_large_model(model, jpegs)
        except LlmError as error:
            if not error.is_charged:
                await self.store.release_caption(key.tenant, day)
            if model.is_blind:
                return None
            raise

    async def _without_hidden(self, key: CameraKey, facts: StoryFacts) -> StoryFacts | None:
        """None if masks hide the main event."""
        with for_outside(key.tenant):
            shown = await show_to_audience(self.events.database, key.tenant, facts.events)
        has_main = bool(shown) and shown[0].id == facts.events[0].id
        return replace(facts, events=tuple(shown)) if has_main else None

    async def _open_look(
        self, key: CameraKey, facts: StoryFacts, *, has_blurs: bool
    ) -> IncidentLook:
        """No model sees a masked area. Only the built-in one sees through blurs."""
        hidden = await self.cameras.masks(key)
        view = masked_view(tuple(e for e in hidden if has_blurs or not isinstance(e, str)))

        async def crop(at_us: int, box: Box) -> ObjectCrop:
            return (await self.playback.crop(key, at_us, box, view))[0]

        main = facts.events[0]
        with for_outside(key.tenant):
            positions = await self.events.object_positions(key.tenant, main.id)
        # The event of a thing that was parked is longer than the move that the story tells.
        of_move = [each for each in positions if main.start_us <= each.at_us <= main.end_us]
        return IncidentLook(facts, of_move or positions, crop)


def _is_over(card: IncidentCard) -> bool:
    """Whether an incident has ended, or has lasted long enough to be cut into a new one."""
    return min(card.parts[0].end_us + QUIET_US, card.parts[0].start_us + STEP_US) < now_us()
