"""Marks of Review go with their events."""

from uuid import uuid4

import pytest
from testlib.sample_windows import NOW_US
from tests.integration.events.conftest import EventsFixture

from kilocam.core.units import DAY_US
from kilocam.events.partitions import drop_partitions
from kilocam.events.reports.review.service import ReviewService
from kilocam.events.reports.review.types import Selection


@pytest.mark.asyncio
async def test_marks_are_deleted_with_the_last_of_their_days(env: EventsFixture) -> None:
    for actor, to_us in (("old", NOW_US - DAY_US), ("recent", NOW_US + 1)):
        selection = Selection(
            tenant="other", cameras=frozenset({"gate"}), from_us=0, to_us=to_us, as_of=1
        )
        await ReviewService(env.database).mark(selection, None, actor, str(uuid4()))
    await drop_partitions(env.control, NOW_US)
    async with env.database.for_tenant("other") as transaction:
        assert await transaction.fetchval("select array_agg(actor) from seen_mark") == ["recent"]
