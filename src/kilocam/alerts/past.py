"""Gives stored events to the matcher, to tell what a condition would have found."""

from collections.abc import AsyncIterator, Sequence
from dataclasses import dataclass

from kilocam.alerts.active_times import active_parts
from kilocam.alerts.condition import Condition
from kilocam.alerts.match import Match, Watch
from kilocam.alerts.matcher import Matcher
from kilocam.core import Span
from kilocam.events import EventFilter, EventQueries, RuleHitStore

_PAGE = 500
_TRACK_COST = 3
"""For the cost of a page: reading an event's track counts as reading this number of further
events."""


@dataclass(frozen=True, slots=True)
class PastPage:
    """The matches in one page of past events.

    An event that spans a break in the condition's hours is matched twice.
    """

    matches: Sequence[Match]
    cost: int
    """The work that this page took, counted in events read."""
    since_us: int
    """All events that began after this time have been matched, in this page or earlier ones."""


@dataclass(frozen=True, slots=True)
class PastMatcher:
    """Matches a condition against stored events.

    It reads only those within the condition's hours.
    """

    matcher: Matcher
    events: EventQueries
    hits: RuleHitStore

    async def pages(
        self,
        tenant: str,
        condition: Condition,
        cameras: Sequence[str],
        from_us: int,
        to_us: int,
        *,
        drawn_us: int = 0,
    ) -> AsyncIterator[PastPage]:
        """The matches in [from, to) at some cameras or at any, newest first.

        Events before `drawn_us` lack the condition's zones, so their tracks decide.
        """
        zone = await self.matcher.zone_of(tenant, condition)
        words = "" if condition.plate else " ".join(e for e in condition.words if " or " not in e)
        whole = Span(start_us=from_us, end_us=max(from_us, to_us))
        for part in reversed(active_parts(condition.times, whole, zone)):
            start_us, end_us = part.start_us, part.end_us
            watch = Watch(name="preview", condition=condition, since_us=start_us)
            wanted = EventFilter(
                cameras=tuple(cameras or (() if condition.groups else condition.cameras)),
                labels=() if condition.is_plate_or_text else condition.wanted_classes,
                attributes=condition.attribute_filter(),
                zones=condition.zones if drawn_us < start_us else (),
                text=words,
                from_us=start_us,
                to_us=end_us,
            )
            async for page in self._pages(tenant, watch, wanted, range(start_us, end_us), drawn_us):
                yield page

    async def _pages(
        self, tenant: str, watch: Watch, wanted: EventFilter, span: range, drawn_us: int
    ) -> AsyncIterator[PastPage]:
        cursor, has_more = None, True
        while has_more:
            page = await self.events.events(tenant, wanted, cursor=cursor, limit=_PAGE)
            earlier = [each for each in page.items if each.end_us < drawn_us]
            events = [each for each in page.items if each.end_us >= drawn_us]
            events += await self.hits.try_zones(tenant, earlier, watch.condition.zones)
            matches = await self.matcher.match(
                tenant, [watch], events, from_us=span.start, at_first_sight=True
            )
            cursor, has_more = page.next_cursor, page.next_cursor is not None
            last_us = page.items[-1].start_us if page.items else span.stop
            yield PastPage(
                [each for each in matches if each.at_us in span],
                cost=len(page.items) + _TRACK_COST * len(earlier),
                since_us=max(span.start, last_us) if has_more else span.start,
            )
