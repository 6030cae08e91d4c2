"""Follows the changes of events here and in the regions, each in its own order.

Each listener has one long poll open at each region, which applies that listener's masks. Nothing
is stored here: a region that was silent continues from its position in the listener's cursor.
"""

import asyncio
import re
from collections import Counter
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from time import monotonic
from typing import Annotated

from pydantic import Field

from kilocam.core import MINUTE_US, ConfigError, KilocamError, check_id, now_us
from kilocam.core.background import cancel_tasks
from kilocam.events import (
    ChangeCursor,
    ChangeFeed,
    Event,
    EventFilter,
    EventsNotFound,
    EventsUnavailable,
    matches_filter,
)
from kilocam.events.visibility.camera_lookup import CameraLookup
from kilocam.fleet.access import Caller
from kilocam.sites.calls.links import LinkedSite
from kilocam.sites.calls.region_calls import CENTRAL, Regions
from kilocam.sites.regions.event_lookup import RegionEvent
from kilocam.sites.regions.pages import format_positions, parse_positions
from kilocam.sites.tunnel import MAX_STREAMS

MAX_WAIT_S = 60.0
RETRY_S = 1.0
_MAX_LONG_POLLS = MAX_STREAMS // 4
"""At one region. Further listeners ask once a second, which leaves room in its tunnel."""
_SILENT = ".silent"
"""Ends the position of a region of whose silence the client knows."""
_SINCE = re.compile("t([0-9]{1,16})")
"""Stands for the position of a region that has not told one yet: the time when it was wanted."""
_MARGIN_US = MINUTE_US
"""Events are stored some time after they happen, and clocks differ."""
Changed = list[tuple[str, Event]]
"""Events, each with the cursor after it."""


@dataclass(frozen=True, slots=True)
class _Poll:
    wanted: EventFilter
    after: str
    """A position; empty: the present."""
    wait_s: Annotated[float, Field(ge=0, le=MAX_WAIT_S)]


@dataclass(frozen=True, slots=True)
class _Batch:
    events: tuple[RegionEvent, ...]
    after: Annotated[str, Field(pattern="^[0-9]{1,18}-[0-9a-f]{32}$")]


class RegionalFeed:
    """Reads the changes that a caller may see, here or at a region."""

    def __init__(self, feed: ChangeFeed, cameras: CameraLookup, regions: Regions) -> None:
        self._feed = feed
        self._cameras = cameras
        self.regions = regions
        self._open_polls = Counter[tuple[str, str]]()
        self._call = regions.share(
            "poll_events", _Poll, _Batch, self._read_for_central, longest_s=MAX_WAIT_S + 10
        )

    async def follow(self, caller: Caller, wanted: EventFilter, cursor: str) -> EventFollower:
        """Begin after a cursor, or else now; raises `InvalidEventRequest` for a bad one."""
        positions = parse_positions(cursor or str(await self._feed.latest_cursor(caller.tenant)))
        ChangeCursor.parse(positions[CENTRAL])
        for region in positions.keys() - {CENTRAL}:
            position = positions[check_id("region", region)].removesuffix(_SILENT)
            if not _SINCE.fullmatch(position):
                ChangeCursor.parse(position)
        sites = await self.regions.concerned(caller, wanted.cameras)
        return EventFollower(self, caller, wanted, positions, sites)

    async def read_here(self, caller: Caller, poll: _Poll) -> _Batch:
        """The next changes of this server."""
        events = await self._feed.next(caller.tenant, ChangeCursor.parse(poll.after), poll.wait_s)
        matching = [each for each in events if matches_filter(poll.wanted, each)]
        shown = await self._cameras.redact_events(caller, matching)
        if not events:
            return _Batch(shown, poll.after)
        last = events[-1].changed
        if not shown or shown[-1].changed != last:  # its id would tell when that event began
            last = ChangeCursor.before(last.transaction + 1)
        return _Batch(shown, str(last))

    async def read_region(self, caller: Caller, site: LinkedSite, poll: _Poll) -> _Batch | None:
        """The next changes of a region; None if it is silent."""
        key = site.tenant, site.name
        if self._open_polls[key] >= _MAX_LONG_POLLS:
            await asyncio.sleep(min(poll.wait_s, RETRY_S))
            poll = replace(poll, wait_s=0)
        self._open_polls[key] += 1
        try:
            batch = await self._call.at(replace(caller, silent_regions=set()), site, poll)
        except KilocamError:
            return None
        finally:
            self._open_polls[key] -= 1
        events = [each for each in batch.events if await self._is_of(caller, site, each.camera)]
        if _SINCE.fullmatch(poll.after):
            events = [each for each in events if not await self._was_sent(caller, each)]
        return _Batch(await self._cameras.redact_events(caller, events), batch.after)

    async def _is_of(self, caller: Caller, site: LinkedSite, camera: str) -> bool:
        """A camera may have been added while the poll waited, or not be reported yet."""
        if camera in site.cameras:
            return True
        if owner := await self.regions.of_camera(caller, camera):
            return owner.name == site.name
        with suppress(ConfigError):  # a malformed id
            return bool(await self._cameras.find_unknown(caller.tenant, [camera]))
        return False

    async def _was_sent(self, caller: Caller, event: Event) -> bool:
        """Whether its site sent this version before it became a region."""
        with suppress(EventsNotFound):
            return (await self._feed.queries.event(caller.tenant, event.id)).end_us == event.end_us
        return False

    async def _read_for_central(self, caller: Caller, poll: _Poll) -> _Batch:
        """Goes on past changes that the caller does not want, which saves requests."""
        end_s, after = monotonic() + poll.wait_s, await self._feed.latest_cursor(caller.tenant)
        if since := _SINCE.fullmatch(poll.after):
            after = await self._feed.queries.cursor_at(caller.tenant, int(since[1]) - _MARGIN_US)
        elif poll.after:  # a later position is from before this region was installed anew
            after = min(after, ChangeCursor.parse(poll.after))
        poll = replace(poll, after=str(after))
        while not self._feed.stopped:
            batch = await self.read_here(caller, poll)
            if batch.events or (left_s := end_s - monotonic()) <= 0:
                return batch
            poll = replace(poll, after=batch.after, wait_s=left_s)
        raise EventsUnavailable("the server is stopping")


class EventFollower:
    """The positions and the open polls of one listener; close it with `aclose`."""

    def __init__(
        self,
        feed: RegionalFeed,
        caller: Caller,
        wanted: EventFilter,
        positions: dict[str, str],
        sites: Sequence[LinkedSite],
    ) -> None:
        self._feed = feed
        self._caller = caller
        self._wanted = wanted
        self._positions = positions
        self._sites = {site.name: site for site in sites}
        self._sites_read_us = now_us()
        self._polls: dict[str, asyncio.Task[_Batch | None]] = {}

    @property
    def cursor(self) -> str:
        """Where to continue after all that `begin` and `next` have returned."""
        return format_positions(self._positions)

    @property
    def has_regions(self) -> bool:
        """Whether any of the listener's cameras is in a region."""
        return bool(self._sites)

    @property
    def silent(self) -> list[str]:
        """The regions that do not answer."""
        return sorted(r for r in self._sites if self._positions.get(r, "").endswith(_SILENT))

    async def begin(self) -> Changed:
        """Wait once for every region: the cursor needs all positions, and none may starve."""
        return await self.next(0) if self._sites else []

    async def next(self, wait_s: float) -> Changed:
        """The next changes; it also returns when a region falls silent or comes back.

        Raises:
            EventsUnavailable: this server's database does not answer; the call can be repeated.
        """
        for region in {CENTRAL, *self._sites} - self._polls.keys():
            self._polls[region] = asyncio.create_task(self._read(region, wait_s))
        until = asyncio.FIRST_COMPLETED if wait_s else asyncio.ALL_COMPLETED
        await asyncio.wait(self._polls.values(), return_when=until)
        await self._refresh_sites()
        done = sorted(region for region, task in self._polls.items() if task.done())
        batches = {region: self._polls.pop(region).result() for region in done}
        return self._advance(batches)

    async def aclose(self) -> None:
        """End the open polls."""
        await cancel_tasks(self._polls.values())

    async def _read(self, region: str, wait_s: float) -> _Batch | None:
        position = self._positions.get(region, "")
        poll = _Poll(self._wanted, position.removesuffix(_SILENT), wait_s)
        if region == CENTRAL:
            return await self._feed.read_here(self._caller, poll)
        if not wait_s or not position.endswith(_SILENT):
            return await self._feed.read_region(self._caller, self._sites[region], poll)
        while site := self._sites.get(region):
            await asyncio.sleep(RETRY_S)
            if batch := await self._feed.read_region(self._caller, site, replace(poll, wait_s=0)):
                return batch
        return None

    async def _refresh_sites(self) -> None:
        """A site may have become a region meanwhile."""
        sites = await self._feed.regions.concerned(self._caller, self._wanted.cameras)
        self._sites = {site.name: site for site in sites}
        for region in self._sites:
            self._positions.setdefault(region, f"t{self._sites_read_us}")
        self._sites_read_us = now_us()

    def _advance(self, batches: dict[str, _Batch | None]) -> Changed:
        """Regions without events first, so that each event's cursor has their positions."""
        changed = []
        for region, batch in sorted(batches.items(), key=lambda e: bool(e[1] and e[1].events)):
            if batch is not None:
                for event in batch.events:
                    self._positions[region] = str(event.changed)
                    changed.append((self.cursor, event))
                self._positions[region] = batch.after
            elif region in self._positions:
                self._positions[region] = self._positions[region].removesuffix(_SILENT) + _SILENT
        return changed
