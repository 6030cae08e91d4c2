"""Checks whether an object stayed long enough, and within given hours; for alerts and questions."""

from collections import defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from datetime import tzinfo

from kilocam.core.database import Transaction
from kilocam.core.database.named_queries import load_queries
from kilocam.core.schedules.weekly import ActiveTimes
from kilocam.core.units import MINUTE_US, SECOND_US

_SQL = load_queries("kilocam.events.rules")

_STEP_US = 30 * MINUTE_US
"""A long stay is compared with the hours at this interval, because it may begin before them and end
after them."""
Stay = tuple[int, int]
"""The first and the last moment of an object's stay, in microseconds."""
ZoneVisits = Mapping[tuple[str, str], Sequence[Stay]]
"""The stays of objects in zones, by event id and zone name."""


def find_stays(event: str, whole: Stay, zones: Sequence[str], visits: ZoneVisits) -> list[Stay]:
    """The visits of an event to some zones; if it has none, the whole event."""
    return [stay for zone in zones for stay in visits.get((event, zone), ())] or [whole]


@dataclass(frozen=True, slots=True, kw_only=True)
class StayCondition:
    """Demands that an object stays `min_seconds`, at a time within `hours`.

    With `zones`, one visit to one of them must meet this. Without, the whole event must.
    """

    zones: Sequence[str]
    min_seconds: int
    hours: ActiveTimes | None
    timezone: tzinfo
    since_us: int
    """The stay is compared with the hours only from this time on, and at its last moment."""

    def fits(self, event: str, whole: Stay, visits: ZoneVisits, active_us: int) -> bool:
        """Whether a stay is long enough at some moment within the hours, up to `active_us`."""
        return self.last_fit_us(event, whole, visits, active_us) is not None

    def last_fit_us(
        self, event: str, whole: Stay, visits: ZoneVisits, active_us: int
    ) -> int | None:
        """The last moment at which the condition is met, as `fits` tests it; None if never."""
        stays = find_stays(event, whole, self.zones, visits)
        moments = (at for stay in stays for at in self._moments(*stay, active_us))
        hours, zone = self.hours, self.timezone
        return max((at for at in moments if hours is None or hours.include(at, zone)), default=None)

    def _moments(self, from_us: int, to_us: int, active_us: int) -> Sequence[int]:
        reached_us = from_us + self.min_seconds * SECOND_US
        if reached_us > to_us:
            return ()
        last_us = max(reached_us, min(to_us, active_us))
        return last_us, *range(max(reached_us, self.since_us), last_us, _STEP_US)


async def load_zone_visits(
    transaction: Transaction, tenant: str, starts_us: Mapping[str, int]
) -> ZoneVisits:
    """Load the visits of some events; `starts_us` has their starts by id."""
    visits = defaultdict(list)
    if starts_us:
        since_us = min(starts_us.values())
        for row in await transaction.fetch(_SQL["zone_visits"], tenant, list(starts_us), since_us):
            to_us = row["from_us"] + round(row["seconds"] * SECOND_US)
            visits[row["event"], row["zone"]].append((row["from_us"], to_us))
    return visits
