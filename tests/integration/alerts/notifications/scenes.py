"""Objects at chosen places in windows of two seconds, stored with the rules of their camera."""

import asyncio
from dataclasses import replace

from testlib.sample_windows import VERSION, make_contribution, make_result, window_at
from tests.fakes.whole_api import GATE, ok

from kilocam.analysis import TimedBox
from kilocam.events import WindowWriter
from kilocam.fleet import load_camera_rules

HALL = {"kind": "zone", "polygon": [[0.25, 0.5], [0.75, 0.5], [0.75, 1], [0.25, 1]]}
LINE = {"kind": "line", "line": [[0.5, 1], [0.5, 0]]}


def track(label, first, places, *, still=False):
    """An object whose feet are at these x, one for each window from `first` on."""
    return [(first + n, first, label, x, still) for n, x in enumerate(places)]


async def draw(client, camera="gate", **rules):
    for name, rule in rules.items():
        ok(await client.put(f"/v1/cameras/{camera}/rules/{name}", json=rule))


async def film(api, *tracks, key=GATE, only=None, **fields):
    """Store the windows of some tracks, or `only` some, and wait until readers get them."""
    objects = {}
    for ordinal, each in enumerate(tracks):
        for window, first, label, x, still in each:
            box = TimedBox(
                at_us=window_at(window).start_us, box=(x - 0.05, 0.4, 0.1, 0.4), score=0.8
            )
            seen = make_contribution(first, window, key=key, ordinal=ordinal, label=label)
            objects.setdefault(window, []).append(
                replace(seen, boxes=(box,), still=still, **fields)
            )
    writer = WindowWriter(api.stores.database, VERSION, rules_of=load_camera_rules)
    for window in sorted(objects) if only is None else only:
        await writer.write(make_result(window, *objects.get(window, ()), key=key))
    async with api.stores.database.for_tenant(key.tenant) as transaction:
        newest = await transaction.fetchval("select coalesce(max(changed), 0) from event")
    async with asyncio.timeout(60):  # changes wait until older transactions have ended
        while (await api.stores.events.latest_cursor(key.tenant)).transaction <= newest:
            await asyncio.sleep(0.01)
