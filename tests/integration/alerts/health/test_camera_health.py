"""From the reports of recorders and the verdicts about pictures to events, status and inbox."""

import asyncio
from dataclasses import replace
from types import SimpleNamespace

import pytest
from testlib.clock import FakeClock
from tests.fakes.whole_api import GATE, T0, YARD, S, ok

from kilocam.alerts.health.camera_health import CameraHealthMonitor
from kilocam.core import CameraKey, format_time
from kilocam.core.types.reported_status import ReportedCameraStatus
from kilocam.events import CameraFaultStore, ReportedEventStore
from kilocam.events.kinds.reported_events import EventSource, FaultVerdict, ReportedEvent

pytestmark = pytest.mark.asyncio

RECORDING = ReportedCameraStatus(
    state="recording", since_us=T0, reason="", bitrate_bps=500_000, fps=15, last_packet_us=T0
)


async def listed(client, *fields, **given):
    items = ok(await client.get("/v1/events", params=given))["items"]
    return sorted(tuple(each[field] for field in fields) for each in items)


async def test_offline_and_wrong_clock_are_one_event_each_across_a_restart(api):
    clock, admin = FakeClock(T0 + 10 * S), api.admin()
    reports = {GATE: replace(RECORDING, state="waiting"), YARD: RECORDING}

    async def figures():
        return reports

    async def run(seconds):
        """A new process."""
        monitor = CameraHealthMonitor(
            api.stores.database,
            SimpleNamespace(figures=figures),
            clock=clock,
            tenants=api.stores.fleet.tenant_ids,
            footage=api.stores.playback.footage,
            is_checker=api.application.notifications.checks_health,
            region_faults=lambda _: (),
        )
        for _ in range(seconds // 30 + 1):
            await monitor.check()
            clock.advance(30 * S)
        return {key: [f.text for f in s.faults] for key, s in (await monitor.figures()).items()}

    await CameraFaultStore(api.stores.database, clock).report_clock_offset(YARD, -3600 * S)
    expected = {GATE: ["the camera sends no video"], YARD: ["60 min behind"]}
    assert await run(60) == await run(60) == expected
    assert await listed(admin, "camera", "class", "source", "still") == [
        ("gate", "offline", "health", True),
        ("yard", "wrong_clock", "health", True),
    ]
    (links,) = await listed(admin, "snapshot_url", "clip_url", **{"class": "offline"})
    for link in links:
        assert (await admin.get(link)).status_code == 200

    reports[GATE] = RECORDING
    ok(await admin.patch("/v1/cameras/yard", json={"health": False}))
    assert await run(60) == {GATE: [], YARD: []}
    assert await listed(admin, "still") == [(False,), (False,)]


async def test_faults_notify_once_without_a_flood_and_are_no_objects(api):
    ann, service = await api.user("Ann", role="admin"), api.application.notifications
    rules = {
        "objects": {},
        "faults": {"trigger": "health", "per_camera": True},
        "disk": {"trigger": "health", "faults": ["disk"]},
        "frozen": {"trigger": "health", "classes": ["frozen"]},
    }
    for name, rule in rules.items():
        given = {"name": name, "paused_until": format_time(T0), **rule}
        ok(await ann.put(f"/v1/notification-rules/{name}", json=given))
    frozen = FaultVerdict(
        key=GATE, label="frozen", is_present=True, since_us=T0, at_us=T0 + 5 * S, text="it stands"
    )
    many = [replace(frozen, key=CameraKey("default", f"c{n}"), label="black") for n in range(12)]

    async def inbox(*verdicts):
        before = await api.stores.events.latest_cursor("default")
        await CameraFaultStore(api.stores.database).apply("default", verdicts)
        async with asyncio.timeout(60):  # changes wait until older transactions have ended
            while not await api.stores.events.changes("default", before):
                await asyncio.sleep(0.01)
        await service.check_events("default")
        await service.check_health("default")
        items = ok(await ann.get("/v1/notifications"))["items"]
        return sorted((each["rule_name"], each["kind"], each["count"]) for each in items)

    expected = [("faults", "black", 12), ("faults", "frozen", 1), ("frozen", "frozen", 1)]
    assert await inbox(frozen, replace(frozen, key=YARD, label="offline"), *many) == expected
    assert await inbox(replace(frozen, at_us=T0 + 400 * S)) == expected

    found = ok(await ann.post("/v1/search", json={"query": "frozen at gate"}))["items"]
    assert found[0]["title"] == "frozen (it stands) at gate"
    for question in ("What happened at gate in the last hour?", "Has anything moved at gate?"):
        assert not ok(await ann.post("/v1/ask", json={"question": question}))["citations"]
    answer = ok(await ann.post("/v1/ask", json={"question": "Was gate frozen in the last hour?"}))
    assert "gate has been frozen since" in answer["answer"]

    await api.see(GATE, 1)
    person = ReportedEvent(
        key=GATE, source=EventSource.CAMERA, label="person", start_us=T0, end_us=T0 + S
    )
    later = replace(person, start_us=T0 + 90 * S, end_us=T0 + 91 * S)
    await ReportedEventStore(api.stores.database).save([person, later])
    answer = ok(await ann.post("/v1/ask", json={"question": "Show people in the last hour"}))
    assert len(answer["citations"]) == 2
