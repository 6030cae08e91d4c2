"""Data read on behalf of a user passes the checks of a request."""

from datetime import UTC, date
from unittest.mock import AsyncMock

import pytest
from testlib.clock import FakeClock

from kilocam.api.app import PROBLEMS
from kilocam.api.problems import ProblemTranslator
from kilocam.ask import ToolRefused, TooManyCalls
from kilocam.ask.caller_data import CallerData, RequestRules
from kilocam.ask.reads.local_reads import LocalReads
from kilocam.events import EventFilter
from kilocam.events.errors import DayNotStored
from kilocam.fleet import Principal, Role
from kilocam.fleet.access import Caller
from kilocam.fleet.access.rate_limit import RateLimit

pytestmark = pytest.mark.asyncio


def bound(sources=None, limit=None, max_reads=80):
    who = Principal(
        tenant="default", role=Role.VIEWER, subject="user/test", cameras=frozenset({"gate"})
    )
    reads = LocalReads(sources or AsyncMock(), Caller(tenant="default", principal=who))
    rules = RequestRules(
        limit or RateLimit(), ProblemTranslator(PROBLEMS).problem, AsyncMock(), AsyncMock()
    )
    return CallerData(reads, rules, lambda _: None, max_reads)


async def test_reads_are_narrowed_to_the_permitted_cameras():
    sources = AsyncMock()
    sources.digests.load.side_effect = DayNotStored("")
    sources.cameras.redact_results.return_value = ()
    data = bound(sources)
    await data.zone_names()
    await data.counts(EventFilter(), (0, 1))
    await data.alerts(EventFilter(cameras=("gate", "vault")))
    assert await data.digest(date(2026, 1, 1), UTC, ()) is None
    for read in (
        sources.fleet.rules.zone_names,
        sources.digests.load,
        sources.searches.alerts_between,
    ):
        assert read.call_args.args[-1] == ("gate",)
    assert sources.digests.service.count_events.call_args.args[1].cameras == ("gate",)
    with pytest.raises(ToolRefused) as told:
        await data.look_now("vault", "is it open", 1)
    assert told.value.status == 404


async def test_each_read_counts_towards_the_rate_limit():
    data = bound(limit=RateLimit(per_s=1, burst=2, clock=FakeClock()))
    for _ in range(2):
        await data.zone_names()
    with pytest.raises(ToolRefused) as told:
        await data.cameras()
    assert told.value.status == 429


async def test_number_of_reads_is_limited():
    data = bound(max_reads=1)
    await data.zone_names()
    with pytest.raises(TooManyCalls):
        await data.zone_names()
