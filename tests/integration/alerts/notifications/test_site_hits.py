"""A site sends each event whole, and again whenever it grows."""

import pytest
from testlib.sample_windows import GATE, T0, S
from tests.fakes.whole_api import ok
from tests.integration.alerts.notifications.scenes import HALL, LINE, draw, film
from tests.integration.alerts.notifications.test_service import inbox, put_rule

from kilocam.analysis import TimedBox, event_id
from kilocam.events import SiteEvent, SiteEventStore
from kilocam.fleet import load_camera_rules

pytestmark = pytest.mark.asyncio


def copy(ordinal, places):
    boxes = [
        TimedBox(at_us=T0 + (1 + 2 * n) * S, box=(x - 0.05, 0.4, 0.1, 0.4), score=0.8)
        for n, x in enumerate(places)
    ]
    return SiteEvent(
        event_id=event_id(GATE, T0, ordinal), camera="gate", label="person", boxes=boxes
    )


async def test_hits_of_growing_copies_notify_once(api):
    ann, store = (
        await api.user("Ann", role="admin"),
        SiteEventStore(api.stores.database, load_camera_rules),
    )
    await draw(ann, door=LINE, room=HALL, hall={"kind": "loitering", "zone": "room", "seconds": 10})
    for name, rule in {
        "door": {"rules": ["door"]},
        "hall": {"rules": ["hall"]},
        "two": {"min_count": 2},
    }.items():
        ok(await put_rule(ann, name, quiet_s=900, **rule))
    walk = [0.3, 0.35, *[0.65] * 10]
    for length in (2, 4, 9, 12):
        await store.save("default", [copy(0, walk[:length]), copy(1, [0.1] * length)])
        await film(api)
        told = await inbox(api, ann, "rule_name", "count")
    assert told[:2] == [("door", 1), ("hall", 1)]
    assert told[2][0] == "two"
