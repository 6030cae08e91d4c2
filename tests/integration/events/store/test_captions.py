"""Captions are stored once for each event, within the tenant's budget."""

import asyncio
from datetime import date, timedelta

import pytest
from testlib.sample_windows import GATE, make_contribution, make_result, window_at
from tests.integration.events.conftest import EventsFixture

from kilocam.core import CameraKey
from kilocam.core.database import OutboxMessage
from kilocam.core.database.named_queries import load_queries
from kilocam.events import EnrichmentStore, Event, EventChange, EventFilter
from kilocam.events.contributions import ContributionKind, replace_contributions
from kilocam.events.kinds.analysis_results import CaptionReservation, ResultRejected
from kilocam.events.types import ChangeKind

pytestmark = pytest.mark.asyncio
ALL = EventFilter()
FOREIGN = CameraKey("other", "gate")
TODAY = date(2026, 11, 29)
SAID = "A woman in a yellow raincoat pushes a bicycle."
PERSON = make_contribution(0, 0).event_id
THEIRS = make_contribution(0, 0, key=FOREIGN).event_id
WAITS_FOR_THIS_TRANSACTION = """
  select count(*) from pg_locks where not granted and pg_backend_pid() = any(pg_blocking_pids(pid))
"""


@pytest.fixture
def enrichments(env: EventsFixture) -> EnrichmentStore:
    return EnrichmentStore(env.database)


async def the_event(env: EventsFixture) -> Event:
    return await env.queries.event("default", PERSON)


async def test_event_gets_one_caption(env: EventsFixture, enrichments: EnrichmentStore) -> None:
    await env.windows.write(make_result(0, make_contribution(0, 0)))
    assert await enrichments.reserve_caption(GATE, PERSON, TODAY, 10) is CaptionReservation.GIVEN
    assert await enrichments.save_caption(GATE, PERSON, SAID, "eye-1")
    event = await the_event(env)
    assert (event.description, event.described_by) == (SAID, "eye-1")
    assert await enrichments.reserve_caption(GATE, PERSON, TODAY, 10) is CaptionReservation.NEEDLESS
    assert not await enrichments.save_caption(GATE, PERSON, "Nobody.", "eye-2")
    assert (await the_event(env)).description == SAID


async def test_caption_stays_when_its_event_is_extended(
    env: EventsFixture, enrichments: EnrichmentStore
) -> None:
    await env.windows.write(
        make_result(0, make_contribution(0, 0), make_contribution(0, 0, ordinal=1))
    )
    await enrichments.save_caption(GATE, PERSON, SAID, "eye-1")
    await env.windows.write(
        make_result(1, make_contribution(0, 1), make_contribution(0, 1, ordinal=1))
    )
    await env.windows.write(
        make_result(0, make_contribution(0, 0, score=0.9), make_contribution(0, 0, ordinal=1))
    )
    event = await the_event(env)
    assert (event.description, event.described_by, event.score) == (SAID, "eye-1", 0.9)
    other = await env.queries.event("default", make_contribution(0, 0, ordinal=1).event_id)
    assert (other.description, other.described_by) == ("", "")
    for question in ("yellow raincoat", "person pushing a bicycle"):
        found = (await env.queries.search("default", question, ALL)).found
        assert found, question
    assert (await env.queries.search("default", "raincoat", ALL)).found[0].event == event


async def test_caption_waits_for_a_window_being_written(
    env: EventsFixture, enrichments: EnrichmentStore
) -> None:
    await env.windows.write(make_result(0, make_contribution(0, 0)))
    async with env.database.for_tenant("default") as transaction:
        hold = load_queries("kilocam.events")["hold"]
        await transaction.execute(hold, "default", [GATE.partition])
        await replace_contributions(
            transaction, window_at(1), ContributionKind.DETECTION, [make_contribution(0, 1)]
        )
        describing = asyncio.create_task(enrichments.save_caption(GATE, PERSON, SAID, "eye-1"))
        async with asyncio.timeout(60):
            while not await transaction.fetchval(WAITS_FOR_THIS_TRANSACTION):
                assert not describing.done()
                await asyncio.sleep(0.01)
        assert not describing.done()
    assert await describing
    event = await the_event(env)
    assert event.description == SAID
    assert event.end_us > window_at(1).start_us


async def test_caption_is_searchable_at_once(
    env: EventsFixture, enrichments: EnrichmentStore
) -> None:
    await env.windows.write(
        make_result(0, make_contribution(0, 0), make_contribution(0, 0, ordinal=1))
    )
    assert (await env.queries.search("default", "raincoat", ALL)).found == ()
    await enrichments.save_caption(GATE, PERSON, SAID, "eye-1")
    for question in ("raincoat", "woman in a yellow raincoat"):
        answer = await env.queries.search("default", question, ALL)
        assert answer.found[0].event.id == PERSON, question
        assert answer.unmatched_words == ()
    page = await env.queries.events("default", EventFilter(text="raincoat"))
    assert [event.id for event in page.items] == [PERSON]


async def test_caption_is_published_as_a_change(
    env: EventsFixture, enrichments: EnrichmentStore
) -> None:
    await env.windows.write(make_result(0, make_contribution(0, 0)))
    after = await env.queries.latest_cursor("default")
    await enrichments.save_caption(GATE, PERSON, SAID, "eye-1")
    [news] = await env.queries.changes("default", after)
    assert news.description == SAID
    published: list[OutboxMessage] = []

    async def publish(message: OutboxMessage) -> None:
        published.append(message)

    while await env.control.outboxes()[0].drain(publish):
        pass
    change = EventChange.from_body(published[-1].body)
    assert (change.kind, change.event_id) == (ChangeKind.EXTENDED, PERSON)
    assert change.description == SAID


async def test_withdrawn_event_uses_no_caption_budget(
    env: EventsFixture, enrichments: EnrichmentStore
) -> None:
    await env.windows.write(make_result(0, make_contribution(0, 0)))
    await env.windows.write(make_result(0))
    assert await enrichments.reserve_caption(GATE, PERSON, TODAY, 1) is CaptionReservation.NEEDLESS
    assert not await enrichments.save_caption(GATE, PERSON, SAID, "eye-1")
    await env.windows.write(make_result(0, make_contribution(0, 0)))
    assert await enrichments.reserve_caption(GATE, PERSON, TODAY, 1) is CaptionReservation.GIVEN


async def test_concurrent_captions_stay_within_the_budget(
    env: EventsFixture, enrichments: EnrichmentStore
) -> None:
    await env.windows.write(
        make_result(0, *(make_contribution(0, 0, ordinal=n) for n in range(12)))
    )
    another = EnrichmentStore(env.database)
    granted = await asyncio.gather(
        *(
            who.reserve_caption(GATE, make_contribution(0, 0, ordinal=n).event_id, TODAY, 7)
            for n in range(12)
            for who in (enrichments, another)
        )
    )
    assert granted.count(CaptionReservation.GIVEN) == 7
    assert granted.count(CaptionReservation.SPENT) == 17
    # Whoever starts anew finds it spent.
    assert (
        await EnrichmentStore(env.database).reserve_caption(GATE, PERSON, TODAY, 7)
        is CaptionReservation.SPENT
    )


async def test_caption_budget_is_per_day_and_tenant(
    env: EventsFixture, enrichments: EnrichmentStore
) -> None:
    await env.windows.write(make_result(0, make_contribution(0, 0)))
    await env.windows.write(make_result(0, make_contribution(0, 0, key=FOREIGN), key=FOREIGN))
    assert await enrichments.reserve_caption(GATE, PERSON, TODAY, 1) is CaptionReservation.GIVEN
    assert await enrichments.reserve_caption(GATE, PERSON, TODAY, 1) is CaptionReservation.SPENT
    assert await enrichments.reserve_caption(FOREIGN, THEIRS, TODAY, 1) is CaptionReservation.GIVEN
    assert (
        await enrichments.reserve_caption(GATE, PERSON, TODAY + timedelta(days=1), 1)
        is CaptionReservation.GIVEN
    )
    await enrichments.release_caption("default", TODAY)
    assert await enrichments.reserve_caption(GATE, PERSON, TODAY, 1) is CaptionReservation.GIVEN


async def test_old_caption_counts_are_deleted(
    env: EventsFixture, enrichments: EnrichmentStore
) -> None:
    await env.windows.write(make_result(0, make_contribution(0, 0)))
    for days in (0, 3, 9):
        await enrichments.reserve_caption(GATE, PERSON, TODAY + timedelta(days=days), 5)
    async with env.database.for_tenant("default") as transaction:
        rows = await transaction.fetch("select day from description_budget order by day")
    assert [row["day"] for row in rows] == [TODAY + timedelta(days=days) for days in (3, 9)]


async def test_captions_are_separate_by_tenant(
    env: EventsFixture, enrichments: EnrichmentStore
) -> None:
    await env.windows.write(make_result(0, make_contribution(0, 0)))
    assert (
        await enrichments.reserve_caption(FOREIGN, PERSON, TODAY, 5) is CaptionReservation.NEEDLESS
    )
    assert not await enrichments.save_caption(FOREIGN, PERSON, SAID, "eye-1")
    assert (await the_event(env)).description == ""
    with pytest.raises(ResultRejected):
        await enrichments.save_caption(CameraKey("nobody", "gate"), PERSON, SAID, "eye-1")
