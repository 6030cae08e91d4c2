"""Events of a site are stored like local ones, also if they arrive twice or late."""

import random
from dataclasses import replace

import pytest
from testlib.sample_windows import GATE, T0, S, make_contribution, make_result
from tests.integration.events.conftest import EventsFixture

from kilocam.events import (
    Event,
    EventFilter,
    SiteEvent,
    SiteEventStore,
    hourly_window_counts,
    thin_positions,
)
from kilocam.events.kinds.analysis_results import TimedBox

pytestmark = pytest.mark.asyncio


async def _copy(env: EventsFixture, event: Event) -> SiteEvent:
    return SiteEvent(
        event_id=event.id,
        camera="north-gate",
        label=event.label,
        still=event.still,
        boxes=thin_positions(await env.queries.object_positions("default", event.id)),
        colours=event.colours,
        text=event.text,
    )


def _plain(event: Event) -> Event:
    return replace(event, camera="", changed=None)  # type: ignore[arg-type]  # beside the point


async def test_site_event_is_found_like_a_local_event(env: EventsFixture) -> None:
    for n in range(12):
        await env.windows.write(
            make_result(n, make_contribution(0, n, colours=("red",), score=0.5 + n / 100))
        )
    [event] = (await env.queries.events("default", EventFilter())).items
    copies = SiteEventStore(env.database)
    first = replace(await _copy(env, event), boxes=(await _copy(env, event)).boxes[:1])
    for version in (first, await _copy(env, event), await _copy(env, event)):
        await copies.save("other", [version])
    [copied] = (await env.queries.events("other", EventFilter())).items
    assert _plain(copied) == _plain(event)
    answer = await env.queries.search("other", "red person at north-gate", EventFilter())
    assert [found.event.id for found in answer.found] == [event.id]
    await copies.save("other", [replace(first, boxes=())])
    assert not (await env.queries.events("other", EventFilter())).items
    assert (await env.queries.events("default", EventFilter())).items == (event,)


async def test_site_window_counts_are_replaced(env: EventsFixture) -> None:
    await env.windows.write(make_result(0))
    [hour] = await hourly_window_counts(env.database, "default", T0)
    assert (hour.camera, hour.outcome, hour.windows) == (GATE.camera, "looked", 1)
    copies = SiteEventStore(env.database)
    for many in (5, 7, 7):
        await copies.save_window_counts("other", [replace(hour, camera="north-gate", windows=many)])
    [counts] = await env.queries.window_counts("other", since_us=T0)
    assert (counts.camera, counts.looked) == ("north-gate", 7)


async def test_thinned_positions_include_first_last_and_best() -> None:
    rng = random.Random(1)
    for many in (1, 3, 12, 13, 40, 500):
        sights = [TimedBox(at_us=n * S, score=rng.random(), box=(0, 0, 1, 1)) for n in range(many)]
        left = thin_positions(sights)
        assert len(left) == min(many, 12) or len(left) == 11
        assert {sights[0], sights[-1], max(sights, key=lambda seen: seen.score)} <= set(left)
        assert sorted(left, key=lambda seen: seen.at_us) == list(left)


async def test_best_position_is_marked_if_rounding_makes_another_as_high() -> None:
    close = [TimedBox(at_us=n * S, score=0.9101 + n / 10_000, box=(0, 0, 1, 1)) for n in range(2)]
    assert thin_positions(close, best_us=S).count(close[1]) == 2
