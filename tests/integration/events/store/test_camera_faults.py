"""Verdicts about cameras become events."""

from dataclasses import replace

import pytest
from testlib.sample_windows import GATE, NOW_US, T0, S
from tests.integration.events.conftest import EventsFixture

from kilocam.events import EventFilter, SiteEvent, SiteEventStore
from kilocam.events.kinds.reported_events import FaultVerdict
from kilocam.events.store.camera_faults import CameraFaultStore

pytestmark = pytest.mark.asyncio

FROZEN = FaultVerdict(
    key=GATE, label="frozen", is_present=True, since_us=T0, at_us=T0 + 20 * S, text="it stands"
)


async def test_fault_is_one_event_across_restarts_and_at_the_central_server(
    env: EventsFixture,
) -> None:
    await CameraFaultStore(env.database).apply("default", [FROZEN])
    store = CameraFaultStore(env.database)
    await store.apply("default", [replace(FROZEN, since_us=T0 + 60 * S, at_us=T0 + 400 * S)])
    (event,) = (await env.queries.events("default", EventFilter())).items
    assert (event.start_us, event.end_us, event.still) == (T0, T0 + 400 * S, True)
    assert [each.event for each in await store.lasting("default")] == [event.id]
    assert not await store.lasting("other")

    boxes = await env.queries.object_positions("default", event.id)
    copy = SiteEvent(event_id=event.id, camera="shop", label="frozen", still=True, boxes=boxes)
    await SiteEventStore(env.database).save("other", [copy])
    assert [(f.camera, f.of_site) for f in await store.lasting("other")] == [("shop", True)]
    await SiteEventStore(env.database).save("other", [replace(copy, still=False)])
    assert not await store.lasting("other")

    await store.apply("default", [replace(FROZEN, is_present=False, since_us=T0 + 450 * S)] * 2)
    (event,) = (await env.queries.events("default", EventFilter())).items
    assert (event.end_us, event.still, event.text) == (T0 + 450 * S, False, "it stands")
    assert not await store.lasting("default")

    await store.note_turn(GATE)
    moved = replace(FROZEN, label="moved", since_us=NOW_US, at_us=NOW_US)
    assert await store.apply("default", [moved, replace(moved, label="black")]) == [moved]
    assert [each.label for each in await store.lasting("default")] == ["black"]


async def test_usual_view_is_stored_until_its_camera_is_turned(env: EventsFixture) -> None:
    store = CameraFaultStore(env.database)
    await store.save_usual_views("default", {"gate": b"old", "yard": b"\0"})
    await store.save_usual_views("default", {"gate": b"new"})
    await store.save_usual_rates("default", {"gate": {}, "yard": {}})
    assert await store.usual_views("default", ["gate", "none"]) == {"gate": b"new"}
    assert await store.usual_views("other", ["gate"]) == {}
    await store.note_turn(GATE)
    assert await store.usual_views("default", ["gate", "yard"]) == {"yard": b"\0"}
    await store.save_usual_views("deleted", {"gate": b"x"})
    assert await store.usual_views("deleted", ["gate"]) == {}
