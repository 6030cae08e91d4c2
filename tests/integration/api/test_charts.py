"""Counts by hour and heat maps over HTTP."""

import csv
from dataclasses import replace
from datetime import UTC, datetime

import pytest
from testlib.sample_windows import T0
from tests.fakes.chart_days import store_crowd, store_walks, store_windows
from tests.fakes.whole_api import GATE, VAULT, YARD, ok, refused_field

from kilocam.core import Window, format_time
from kilocam.core.units import DAY_US, HOUR_US, MINUTE_US
from kilocam.events.backfill.disabled_classes import DisabledClassLog

pytestmark = pytest.mark.asyncio

MIDNIGHT = (T0 // DAY_US - 1) * DAY_US
DAY = {"day": f"{datetime.fromtimestamp(MIDNIGHT / 1e6, UTC):%Y-%m-%d}", "timezone": "UTC"}
LEFT_THIRD = [[0, 0], [0.3, 0], [0.3, 1], [0, 1]]
EAST, WEST, ASIDE = [(0.1, 0.51), (0.9, 0.51)], [(0.9, 0.51), (0.1, 0.51)], [(0.8, 0.9)]


def at(hour, minute=0):
    return MIDNIGHT + hour * HOUR_US + minute * MINUTE_US


async def hours(client, **filters):
    return ok(await client.get("/v1/charts/hours", params=DAY | filters))["hours"]


async def put_rule(api, key, name, **rule):
    ok(await api.admin().put(f"/v1/cameras/{key.camera}/rules/{name}", json=rule))


async def test_unknown_hours_are_not_zero_in_json_and_csv(api):
    database = api.stores.database
    await store_windows(database, GATE, [at(8), at(9), at(11)])
    await store_windows(database, GATE, [at(10)], "overload")
    await store_walks(database, GATE, at(8, 5), [EAST, WEST])
    await store_walks(database, GATE, at(8, 9), [EAST], "a;=1+1")
    window = Window(tenant="default", camera="gate", start_us=at(11), end_us=at(12))
    await DisabledClassLog(database, lambda _: ["dog"]).save(
        replace(window, start_us=at(11, minute)) for minute in range(60)
    )
    found = await hours(api.admin(), camera="gate")
    assert [(each["state"], each["count"]) for each in found[7:12]] == [
        ("no_data", None),
        ("complete", 3),
        ("complete", 0),
        ("not_analysed", None),
        ("complete", 0),
    ]
    dogs = await hours(api.admin(), camera="gate", **{"class": "dog"})
    assert (dogs[8]["count"], dogs[11]["count"]) == (0, None)
    file = await api.admin().get("/v1/charts/hours.csv", params=DAY | {"camera": "gate"})
    rows = list(csv.DictReader(file.content.decode("utf-8-sig").splitlines()))
    assert [row["count_person"] for row in rows[7:11]] == ["", "2", "0", ""]
    assert rows[8]["hour"] == f"{DAY['day']} 08:00"
    assert "=" not in file.text


async def test_counts_have_only_the_cameras_of_the_caller(api):
    await put_rule(api, YARD, "lawn", kind="zone", polygon=LEFT_THIRD)
    for key, count in ((GATE, 1), (YARD, 2), (VAULT, 4)):
        await store_walks(api.stores.database, key, at(8), [EAST] * count)
    user = await api.user("Ann", grants=[{"cameras": ["gate"]}])
    nobody = await api.user("Bob", grants=[{"groups": ["Empty"]}])
    clients = [api.admin(), user, nobody, api.admin("other")]
    assert [(await hours(each))[8]["count"] for each in clients] == [3, 1, None, 4]
    assert (await hours(api.admin(), group="Front"))[8]["count"] == 1
    assert (await hours(api.admin(), zone="lawn"))[8]["count"] == 2
    for hidden in ({"camera": "yard"}, {"zone": "lawn"}, {"group": "Front"}):
        assert (await nobody.get("/v1/charts/hours", params=hidden)).status_code == 404
    for field, wrong in (
        ("day", {"day": "9999-12-31"}),
        ("day", {"day": "0001-01-01"}),
        ("camera", {"line": "a"}),
        ("class", {"class": "text"}),
        ("line", {"camera": "yard", "line": "lawn"}),
    ):
        assert refused_field(await api.admin().get("/v1/charts/hours", params=wrong)) == field


async def test_lines_zones_and_masks_apply_to_counts_and_heat_map(api):
    await put_rule(api, GATE, "door", kind="line", line=[[0.5, 1], [0.5, 0]])
    await put_rule(api, GATE, "lawn", kind="zone", polygon=LEFT_THIRD)
    await store_windows(api.stores.database, GATE, [at(7), at(8), at(9)])
    await store_walks(api.stores.database, GATE, at(8), [EAST, EAST, WEST, ASIDE])
    before, crossed, after = (await hours(api.admin(), camera="gate", line="door"))[7:10]
    assert (before["state"], before["count"], after["count"]) == ("no_rule", None, 0)
    assert crossed["parts"] == {"left_to_right": 2, "right_to_left": 1}
    assert (await hours(api.admin(), camera="gate", zone="lawn"))[8]["parts"] == {"person": 3}

    async def heat(client, **filters):
        return ok(await client.get("/v1/cameras/gate/heat-map", params=DAY | filters))

    for filters, tracks in (({"line": "door"}, 3), ({"zone": "lawn"}, 3), ({"class": "car"}, 0)):
        assert (await heat(api.admin(), **filters))["tracks"] == tracks
    await put_rule(api, GATE, "neighbour", kind="mask", polygon=LEFT_THIRD)
    cells = (await heat(api.admin()))["cells"]
    assert cells[18] == [0] * 6 + [3] * 52 + [0] * 6
    assert cells[32][51] == 1
    masked = await heat(await api.user("Ann", role="viewer"))
    assert masked["cells"][18] == [0] * 20 + [3] * 38 + [0] * 6


@pytest.mark.parametrize("is_drawn_later", [False, True])
async def test_line_says_at_least_where_much_crosses_undetected(api, is_drawn_later):
    lines = {"door": [[0.5, 1], [0.5, 0]], "aside": [[0.8, 1], [0.8, 0]]}
    day = {"from": format_time(at(0)), "to": format_time(at(24))}
    for name, line in () if is_drawn_later else lines.items():
        await put_rule(api, GATE, name, kind="line", line=line)
    for hour, walker_count, window_count in ((7, 1, 3), (8, 2, 4), (9, 21, 4)):
        await store_crowd(api.stores.database, GATE, at(hour, 1), window_count)
        await store_walks(api.stores.database, GATE, at(hour), [EAST] * walker_count)
    for name, line in lines.items() if is_drawn_later else ():
        await put_rule(api, GATE, name, kind="line", line=line)
        ok(await api.admin().post(f"/v1/cameras/gate/rules/{name}/evaluate", json=day))
    found = (await hours(api.admin(), camera="gate", line="door"))[7:10]
    assert [(e["count"], e["uncountable"]) for e in found] == [(1, False), (2, True), (21, False)]
    assert found[1]["parts"] == {"left_to_right": 2}
    counts = ok(await api.admin().get("/v1/cameras/gate/counts", params=day))
    assert (counts["uncountable"], [e["hits"] for e in counts["items"]]) == (["door"], [24, 24])
    hits = ok(await api.admin().get("/v1/cameras/gate/hits", params={"rule": "door"}))
    assert len(hits["items"]) == 24
    file = await api.admin().get(
        "/v1/charts/hours.csv", params=DAY | {"camera": "gate", "line": "door"}
    )
    rows = list(csv.DictReader(file.content.decode("utf-8-sig").splitlines()))
    assert [row["at_least"] for row in rows[7:10]] == ["0", "1", "0"]
