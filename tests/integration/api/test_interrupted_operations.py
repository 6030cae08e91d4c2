"""A rule is applied to the past, and cameras are imported, by a worker that stops midway."""

import pytest
from testlib.sample_windows import T0, VERSION, S
from tests.fakes.whole_api import ok
from tests.fakes.worker_restart import ASYNC, restart_worker, state_of, stop_worker_after
from tests.integration.events.rules.test_hits import LINE, walk

from kilocam.core import format_time
from kilocam.core.units import HOUR_US
from kilocam.events import RuleHitStore, WindowWriter
from kilocam.fleet import Fleet, load_camera_rules

pytestmark = pytest.mark.asyncio
CSV, DOOR = "/v1/cameras.csv", "/v1/cameras/gate/rules/door"
SECRET = "nobody-may-see-this"


def camera_list(count: int) -> str:
    rows = (f",Door {n},rtsp://me:{SECRET}@127.0.0.1:9/{n},Hall\n" for n in range(count))
    return "id,name,url,groups\ngate,Main gate\n" + "".join(rows)


async def stored_operations(api) -> str:
    async with api.stores.database.for_tenant("default") as transaction:
        return await transaction.fetchval("select string_agg(o::text, '') from operation o")


async def test_rule_is_applied_to_two_days_and_counts_each_event_once(api):
    admin, writer = (
        api.admin(),
        WindowWriter(api.stores.database, VERSION, rules_of=load_camera_rules),
    )
    for result in walk():
        await writer.write(result)
    ok(await admin.put(DOOR, json=LINE))
    start_us = T0 + 3 * S - 2 * HOUR_US  # the second step ends within the event
    span = {"from": format_time(start_us), "to": format_time(start_us + 48 * HOUR_US)}
    begun = ok(await admin.post(f"{DOOR}/evaluate", json=span, headers=ASYNC))
    await stop_worker_after(api, RuleHitStore, "evaluate", 2)
    assert 0 < (await state_of(admin, begun))["progress"] < 1
    ended = await restart_worker(api, admin, begun)
    assert ended["result"] == {"rule": "door", **span, "events": 1, "hits": 1}
    assert ok(await admin.post(f"{DOOR}/evaluate", json=span, headers=ASYNC)) == ended
    ages, headers = span | {"from": format_time(0)}, {"Prefer": "respond-async"}
    assert "366 days" in (await admin.post(f"{DOOR}/evaluate", json=ages, headers=headers)).text


@pytest.mark.parametrize("count", [6, pytest.param(1997, marks=pytest.mark.full)])
async def test_import_reports_each_row_as_without_a_crash(api, count, monkeypatch, caplog):
    monkeypatch.setattr("kilocam.cameras.setup.csv_import._STEP_ROWS", min(100, count // 2))
    admin, file = api.admin(), camera_list(count) + f"yard\nrtsp://me:{SECRET}@127.0.0.1:9/,x\n"
    checked = ok(await admin.post(CSV, content=file, params={"dry_run": True}))
    begun = ok(await admin.post(CSV, content=file, headers=ASYNC))
    for added in (1, count // 2):  # each time between a camera and its name
        await stop_worker_after(api, Fleet, "add_camera", added)
        assert SECRET not in await stored_operations(api)
    report = (await restart_worker(api, admin, begun))["result"]
    assert report == checked
    results = [each["result"] for each in report["rows"]]
    assert results == ["changed", *["added"] * count, "unchanged", "refused"]
    assert (await admin.get(CSV)).text.count("Hall") == count
    assert (await api.stores.fleet.camera("default", "door-0")).version == 1
    assert SECRET in (await api.stores.fleet.enabled_assignment("default", "door-0")).url
    assert SECRET not in await stored_operations(api) + caplog.text
    assert ok(await admin.post(CSV, content=file, headers={"Idempotency-Key": "once"})) == report


async def test_cancelled_import_leaves_whole_cameras(api):
    admin = api.admin()
    begun = ok(await admin.post(CSV, content=camera_list(4), headers=ASYNC))
    await stop_worker_after(api, Fleet, "add_camera", 2)
    ok(await admin.delete(f"/v1/operations/{begun['id']}"))
    assert (await restart_worker(api, admin, begun))["state"] == "cancelled"
    assert (await admin.get(CSV)).text.count("Hall") == 2


async def test_import_leaves_a_camera_that_somebody_added_meanwhile(api):
    admin = api.admin()
    begun = ok(await admin.post(CSV, content=camera_list(2), headers=ASYNC))
    await stop_worker_after(api, Fleet, "add_camera", 1)
    ok(await admin.post("/v1/cameras", json={"id": "door-1", "url": "rtsp://127.0.0.1:9/other"}))
    rows = (await restart_worker(api, admin, begun))["result"]["rows"]
    assert [each["result"] for each in rows] == ["changed", "added", "refused"]
    assert ok(await admin.get("/v1/cameras/door-1"))["groups"] == []
