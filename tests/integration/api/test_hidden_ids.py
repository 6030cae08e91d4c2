"""An id tells the time of its event, so nothing names a hidden event: no cursor, and no parcel."""

from dataclasses import replace

import pytest
from testlib.sample_windows import VERSION, make_contribution, make_result
from tests.fakes.whole_api import ok
from tests.integration.api.test_masked_events import BEHIND, OPEN, draw, walk

from kilocam.alerts.outputs.interfaces import BEGINNING
from kilocam.alerts.outputs.parquet import ParquetOutput
from kilocam.alerts.outputs.sources import EventChangeSource
from kilocam.core.settings import StreamSettings
from kilocam.events import ChangeCursor, WindowWriter
from kilocam.events.store import change_feed

pytestmark = pytest.mark.asyncio


async def wait_listed(api, count):
    """Changes can be read once all older transactions have ended."""
    after, seen = str(ChangeCursor.before(0)), set()
    while len(seen) < count:
        answer = ok(await api.admin().get("/v1/events/poll", params={"after": after}))
        after, seen = answer["after"], seen | {each["id"] for each in answer["items"]}


async def walk_together(api, window, *boxes):
    """Store one event for each box in one transaction; returns their ids."""
    found = [make_contribution(window, window, ordinal=n) for n in range(len(boxes))]
    found.sort(key=lambda each: each.event_id)
    placed = [
        replace(each, boxes=tuple(replace(sight, box=box) for sight in each.boxes))
        for each, box in zip(found, boxes, strict=True)
    ]
    await WindowWriter(api.stores.database, VERSION).write(make_result(window, *placed))
    return [each.event_id for each in placed]


@pytest.mark.parametrize("is_recent", [False, True])
async def test_cursor_passes_hidden_events_without_naming_one(api, monkeypatch, is_recent):
    monkeypatch.setattr(change_feed, "BATCH", 2)
    await draw(api)
    ben = await api.user("Ben", role="viewer")
    after = str(ChangeCursor.before(0))
    if is_recent:  # the feed has these in memory
        after = ok(await ben.get("/v1/events/poll", params={"wait": 0.5}))["after"]
    ids = await walk_together(api, 0, BEHIND, BEHIND, OPEN, BEHIND, BEHIND)
    ids += await walk_together(api, 10, OPEN, BEHIND)
    ids += await walk_together(api, 20, BEHIND, BEHIND, OPEN)
    await wait_listed(api, len(ids))
    shown, cursors = [], ""
    while ids[-1] not in shown:
        answer = ok(await ben.get("/v1/events/poll", params={"after": after}))
        shown += [each["id"] for each in answer["items"]]
        cursors += (after := answer["after"])
    assert shown == [ids[2], ids[5], ids[-1]]
    assert [each for each in ids if each.replace("-", "") in cursors and each not in shown] == []


async def test_name_of_a_parquet_file_has_no_hidden_event(api, tmp_path):
    await draw(api)
    hidden = await walk(api, 0, BEHIND)
    await wait_listed(api, 1)
    source = EventChangeSource(api.stores.events, "default")
    after = (await source.read(BEGINNING, 9)).after
    await walk(api, 10, OPEN)
    await wait_listed(api, 2)
    settings = StreamSettings(name="lake", kind="parquet", path=str(tmp_path))
    async with ParquetOutput(settings) as output:
        await output.deliver((await source.read(after, 9)).items, after)
    [file] = tmp_path.rglob("*.parquet")
    assert hidden.replace("-", "") not in file.name


async def test_parcel_does_not_name_a_courier_who_stayed_behind_a_mask(api):
    await draw(api)
    couriers = [await walk(api, 0, BEHIND), await walk(api, 10, BEHIND, OPEN)]
    for window, courier in enumerate(couriers, 20):
        await walk(api, window, OPEN, label="package", state="delivered", person_event=courier)
    await wait_listed(api, 4)
    ben = await api.user("Ben", role="viewer")
    for client, named in ((api.admin(), couriers), (ben, ["", couriers[1]])):
        parcels = ok(await client.get("/v1/events", params={"class": "package"}))["items"]
        assert sorted(each.get("person_event") or "" for each in parcels) == named
