"""Changes and withdrawals of events, for outputs that keep a copy."""

import pytest
from testlib.sample_windows import GATE, T0, make_contribution, make_result
from tests.fakes.saved_sentences import save_sentence
from tests.integration.events.conftest import EventsFixture

from kilocam.alerts.saved_searches import SavedSearchStore
from kilocam.analysis import event_id
from kilocam.core import CameraKey
from kilocam.events import (
    ChangeCursor,
    Event,
    WithdrawnEvent,
    continue_change_numbers,
    drop_partitions,
)

pytestmark = pytest.mark.asyncio
START = ChangeCursor.before(0)


def type_and_id(each: Event | WithdrawnEvent) -> tuple[str, str]:
    return (type(each).__name__, each.id)


async def test_withdrawn_event_is_reported_once_and_again_if_it_returns(
    env: EventsFixture,
) -> None:
    gone = event_id(GATE, T0, 0)
    await env.windows.write(make_result(0, make_contribution(0, 0)))
    await env.windows.write(make_result(1, make_contribution(1, 1)))
    [first, stays] = await env.queries.changes_and_withdrawals("default", START)
    assert type_and_id(first) == ("Event", gone)
    await env.windows.write(make_result(0))
    [news] = await env.queries.changes_and_withdrawals("default", stays.changed)
    assert isinstance(news, WithdrawnEvent)
    assert (news.id, news.camera, news.label, news.start_us) == (gone, "gate", "person", T0)
    assert await env.queries.changes_and_withdrawals("default", news.changed) == ()
    assert await env.queries.changes_and_withdrawals("other", START) == ()
    await env.windows.write(make_result(0, make_contribution(0, 0)))
    [again] = await env.queries.changes_and_withdrawals("default", news.changed)
    assert type_and_id(again) == ("Event", gone)
    # Reading from the beginning gives the last state last.
    everything = await env.queries.changes_and_withdrawals("default", START)
    assert [type_and_id(e) for e in everything if e.id == gone] == [
        ("WithdrawnEvent", gone),
        ("Event", gone),
    ]


async def test_changes_do_not_depend_on_page_size(env: EventsFixture) -> None:
    for n in range(6):
        await env.windows.write(
            make_result(n, make_contribution(n, n), make_contribution(n, n, ordinal=1))
        )
    for n in (1, 4):
        await env.windows.write(make_result(n))
    whole = await env.queries.changes_and_withdrawals("default", START)
    assert sum(isinstance(each, WithdrawnEvent) for each in whole) == 4
    assert len(whole) == 12
    for size in (1, 3, 5):
        paged: list[Event | WithdrawnEvent] = []
        while page := await env.queries.changes_and_withdrawals(
            "default", paged[-1].changed if paged else START, limit=size
        ):
            assert len(page) <= size
            paged += page
        assert [type_and_id(each) for each in paged] == [type_and_id(each) for each in whole]


async def test_changes_wait_for_open_transactions(
    env: EventsFixture,
) -> None:
    await env.windows.write(make_result(0, make_contribution(0, 0)))
    async with env.database.for_tenant("other") as transaction:
        # The transaction has a number, so younger ones have to wait.
        await transaction.execute("select pg_current_xact_id()")
        await env.windows.write(make_result(0))
        key = CameraKey("default", "yard")
        await env.windows.write(make_result(1, make_contribution(1, 1, key=key), key=key))
        assert await env.queries.changes_and_withdrawals("default", START) == ()
        assert await env.queries.changes("default", START) == ()
    assert [type(each) for each in await env.queries.changes_and_withdrawals("default", START)] == [
        WithdrawnEvent,
        Event,
    ]


async def test_withdrawals_are_deleted_with_their_day(env: EventsFixture) -> None:
    await env.windows.write(make_result(0, make_contribution(0, 0)))
    await env.windows.write(make_result(0))
    assert len(await env.queries.changes_and_withdrawals("default", START)) == 1
    await drop_partitions(env.control, T0 + 3 * 86_400_000_000)
    assert await env.queries.changes_and_withdrawals("default", START) == ()


async def _move(env: EventsFixture) -> None:
    """Change the database as if a dump of a busy server had been restored to this one."""
    async with env.control.all_tenants() as transaction:
        for change in (
            "update event set changed = changed + 5000000",
            "update alert_place set changed = changed + 5000000",
            "update saved_search set since = since + 5000000",
            "comment on function changes_ahead() is '7000000000000000000/1'",
        ):
            await transaction.execute(change)


async def test_changes_continue_after_a_move_to_another_server(env: EventsFixture) -> None:
    searches = SavedSearchStore(env.database, env.queries)
    await save_sentence(searches, "default", "people", "person")
    await env.windows.write(make_result(0, make_contribution(0, 0)))
    before, last = await searches.alerts("default", 0)
    await _move(env)
    assert not await env.windows.is_database_ready()  # writers wait until change numbers continue

    await continue_change_numbers(env.control)
    assert await env.windows.is_database_ready()
    [old] = await env.queries.changes_and_withdrawals("default", START)
    assert (await env.queries.latest_cursor("default")).transaction > old.changed.transaction
    await env.windows.write(make_result(1, make_contribution(1, 1)))
    [new] = await env.queries.changes_and_withdrawals("default", old.changed)
    assert new.id == make_contribution(1, 1).event_id
    [alert], _ = await searches.alerts("default", last)
    assert alert.event.id == new.id
    assert len(before) == 1

    await continue_change_numbers(env.control)
    assert await env.queries.changes_and_withdrawals("default", new.changed) == ()


async def test_change_numbers_are_not_reused_after_a_restore(
    env: EventsFixture,
) -> None:
    before = await env.queries.latest_cursor("default")
    await continue_change_numbers(env.control, restored=True)
    assert (await env.queries.latest_cursor("default")).transaction > before.transaction + 1_000_000


async def test_dump_of_an_earlier_release_is_recognised(
    env: EventsFixture,
) -> None:
    await env.windows.write(make_result(0, make_contribution(0, 0)))
    await _move(env)
    async with env.control.all_tenants() as transaction:
        await transaction.execute("comment on function changes_ahead() is null")
    await continue_change_numbers(env.control)
    [old] = await env.queries.changes_and_withdrawals("default", START)
    await env.windows.write(make_result(1, make_contribution(1, 1)))
    assert len(await env.queries.changes_and_withdrawals("default", old.changed)) == 1
