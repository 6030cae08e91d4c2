"""An output withdraws only the events of a masked camera that it has sent; a site sends all."""

import asyncio

import pytest
from testlib.clock import FakeClock
from tests.fakes.erasing import erase
from tests.fakes.whole_api import ok
from tests.integration.api.test_masked_events import BEHIND, OPEN, draw, settle, walk

from kilocam.alerts.outputs import OutputCursorStore
from kilocam.alerts.outputs.interfaces import BEGINNING
from kilocam.alerts.outputs.sources import EventChangeSource
from kilocam.core import MINUTE_US
from kilocam.events import ChangeCursor
from kilocam.sites.event_deliveries import FinishedEventSource

pytestmark = pytest.mark.asyncio


async def read(api, output, after=BEGINNING, classes=("person",)):
    """Each call is like one after a restart."""
    await OutputCursorStore(api.stores.database, "default", output).begin(BEGINNING)
    source = EventChangeSource(api.stores.events, "default", classes, output=output)
    return await source.read(after, 99)


async def correct(api, events, **correction):
    """Returns the cursor before the corrections, once they can be read."""
    await settle(api)
    store = api.stores.events
    before = await store.latest_cursor("default")
    for event in events:
        ok(await api.admin().put(f"/v1/cameras/gate/corrections/{event}", json=correction))
    await wait_for_changes(api, events, before)
    return str(before)


async def wait_for_changes(api, events, after=None):
    changes, after = api.stores.events.changes_and_withdrawals, after or ChangeCursor.before(0)
    async with asyncio.timeout(60):
        while not {*events} <= {each.id for each in await changes("default", after)}:
            await asyncio.sleep(0.01)


async def withdrawn(api, output, after, **more):
    items = (await read(api, output, after, **more)).items
    return {each.id: each.body["class"] for each in items if each.withdrawn}


@pytest.mark.parametrize("correction", [{"dismissed": True}, {"class": "dog"}])
async def test_restarted_output_withdraws_only_its_own_events(api, correction):
    before_mask = await walk(api, 0, BEHIND)
    await wait_for_changes(api, [before_mask])
    await read(api, "early")
    await draw(api)
    hidden, shown = await walk(api, 10, BEHIND), await walk(api, 20, OPEN)
    await wait_for_changes(api, [hidden, shown])
    for output in ("early", "late"):
        await read(api, output)
    after = await correct(api, [before_mask, hidden, shown], **correction)
    assert await withdrawn(api, "early", after) == {before_mask: "person", shown: "person"}
    assert await withdrawn(api, "late", after) == {shown: "person"}


async def test_blurred_text_is_not_withdrawn(api):
    await draw(api, kind="blur", hides=["plates"])
    plate = await walk(api, 0, OPEN, label="text", text="B 12")
    sign = await walk(api, 10, OPEN, label="text", text="OPEN")
    await wait_for_changes(api, [plate, sign])
    after = (await read(api, "hook", classes=("text",))).after
    await erase(api, 0, 30)
    await wait_for_changes(api, [plate, sign], ChangeCursor.parse(after))
    assert await withdrawn(api, "hook", after, classes=("text",)) == {sign: "text"}


async def test_output_of_an_earlier_release_withdraws_its_unlisted_events(api):
    async with api.stores.database.for_tenant("default") as transaction:
        await transaction.execute("insert into stream_place values ('default', 'hook', '')")
    await draw(api)
    event = await walk(api, 0, BEHIND)
    after = await correct(api, [event], dismissed=True)
    assert await withdrawn(api, "hook", after) == {event: "person"}


async def test_site_sends_the_picture_of_a_hidden_event_to_its_central_server(api):
    await draw(api)
    event, clock = await walk(api, 0, BEHIND), FakeClock()
    await wait_for_changes(api, [event])
    source = FinishedEventSource(api.stores.events, "default", clock)
    await source.read(BEGINNING, 9)
    clock.advance(MINUTE_US)
    assert [each.id for each in (await source.read(BEGINNING, 9)).items] == [event]
