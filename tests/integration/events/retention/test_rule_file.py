"""Retention rules from the API to a machine's file, and event times from the database."""

import asyncio
from collections.abc import AsyncIterator
from dataclasses import replace
from pathlib import Path

import pytest
import pytest_asyncio
from testlib.clock import FakeClock
from testlib.postgres import Installation as Database
from testlib.sample_windows import (
    T0,
    VERSION,
    S,
    make_contribution,
    make_result,
    make_skipped_window,
)
from tests.fakes.whole_api import GATE, YARD, WholeApi, ok, open_api, refused_field
from tests.integration.alerts.notifications.test_problems import Servers

from kilocam.analysis import SkipReason
from kilocam.core import CameraKey, Span, now_us
from kilocam.core.data_dir import DataDir
from kilocam.core.database import SYSTEM, ControlDatabase, Shard
from kilocam.core.settings import Settings
from kilocam.core.types.retention_rule import RetentionRule
from kilocam.events import WindowWriter
from kilocam.events.retention.event_expiry import EventRetention
from kilocam.events.retention.event_times import DatabaseEventTimes
from kilocam.events.retention.passes import report_storage
from kilocam.events.retention.rule_file import RetentionRuleCopy, load_rules, rules_file
from kilocam.events.retention.rule_store import CameraRetention, RetentionValues
from kilocam.events.retention.storage_reports import (
    StorageReport,
    forget_reports,
    oldest_reported_footage,
)
from kilocam.events.retention.store_reports import StoreReport
from kilocam.fleet import FleetControl
from kilocam.fleet.reports import ReportReader
from kilocam.run.installation.installation import MIGRATION_PACKAGES, Installation

pytestmark = pytest.mark.asyncio
DAY = 86_400 * S
URL = "rtsp://127.0.0.1:9/"
TILL = CameraKey("default", "till")
SHARED = {"bus": {"url": "nats://127.0.0.1:9"}, "database": {"url": "postgresql://127.0.0.1:9/a"}}
Parts = tuple[WholeApi, ControlDatabase]


def machine(folder: Path, **settings: object) -> Installation:
    data = DataDir(folder)
    data.open()
    return Installation(data, Settings(analysis={"likeness": ""}, **settings))


@pytest_asyncio.fixture
async def parts(postgres, tmp_path) -> AsyncIterator[Parts]:
    database = Database(postgres, MIGRATION_PACKAGES)
    await database.prepare(partitions=True)
    till = {"id": "till", "url": URL, "keep_key_frames": "90d"}
    installation = machine(tmp_path / "main", storage={"keep": "5d"}, camera=[till])
    async with open_api(installation, database.database()) as api, database.control() as control:
        cameras = FleetControl(control, api.stores.fleet, installation.keyring)
        await cameras.apply_declared(installation.settings.camera)
        await RetentionRuleCopy(installation.data, installation.settings, control).declare(
            api.stores.fleet.documents
        )
        for camera, groups in (("gate", ["Front", "Doors/1"]), ("yard", ["Front"])):
            given = {"id": camera, "url": URL, "groups": groups}
            ok(await api.admin().post("/v1/cameras", json=given))
        yield api, control


async def test_rules_reach_a_machine_with_another_settings_file(parts: Parts, tmp_path) -> None:
    api, control = parts

    async def change(**given):
        return await api.admin().patch("/v1/retention/rules", json=given)

    other = machine(tmp_path / "other", machine={"name": "b"}, **SHARED)
    assert load_rules(other.data, other.settings, {GATE: DAY}) is None
    copy = RetentionRuleCopy(other.data, other.settings, control)

    async def rules() -> dict[CameraKey, RetentionRule]:
        await copy.refresh()
        return dict(load_rules(other.data, other.settings).policy.cameras)

    plain = RetentionRule(keep_us=5 * DAY)
    assert await rules() == {GATE: plain, YARD: plain, TILL: replace(plain, key_frames_us=90 * DAY)}

    ok(await change(group="Front", keep="2d", keep_events="30d", before_event="5s"))
    ok(await change(group="Doors/1", keep="3d", keep_events="20d", keep_key_frames="200d"))
    ok(await change(camera="yard", keep="1d"))
    shown = ok(await change(camera="yard", after_event="1m"))
    found = await rules()
    assert found[GATE] == RetentionRule(
        keep_us=3 * DAY, events_us=30 * DAY, key_frames_us=200 * DAY
    )
    assert found[YARD] == RetentionRule(
        keep_us=DAY, events_us=30 * DAY, before_us=5 * S, after_us=60 * S
    )
    assert list(shown["rule"].values()) == ["1d", "30d", "0s", "5s", "1m"]
    assert ok(await api.admin().get("/v1/cameras/yard"))["keep"] == "1d"
    assert copy.longest_us == 200 * DAY
    listed = ok(await api.admin().get("/v1/retention/rules"))
    assert [each["group"] or each["camera"] for each in listed["items"]] == [
        "Doors/1",
        "Front",
        "gate",
        "till",
        "yard",
    ]

    ok(await api.admin().patch("/v1/cameras/gate", json={"groups": []}))
    ok(await change(camera="yard", keep=None, keep_events="0s"))
    found = await rules()
    assert (found[GATE], found[YARD].longest_us) == (plain, 2 * DAY)

    for field, given in [
        ("camera", {"keep": "1d"}),
        ("camera", {"camera": "till", "keep": "1d"}),
        ("group", {"group": "Frnot", "keep": "1d"}),
        ("keep", {"camera": "gate", "keep": "0s"}),
        ("keep_events", {"camera": "gate", "keep_events": "30"}),
        ("before_event", {"camera": "gate", "before_event": "1h"}),
    ]:
        assert refused_field(await change(**given)) == field

    # The rule of a camera leaves the database with its lines in the settings file.
    edited = machine(tmp_path / "main", camera=[{"id": "till", "url": URL}])
    await RetentionRuleCopy(edited.data, edited.settings, control).declare(
        api.stores.fleet.documents
    )
    assert (await rules())[TILL] == RetentionRule(keep_us=7 * DAY)


async def test_chosen_default_applies_where_no_settings_file_has_a_value(parts: Parts, tmp_path):
    api, control = parts
    path, admin = "/v1/retention/default", api.admin()
    assert refused_field(await admin.patch(path, json={"keep": "30d"})) == "keep"
    assert refused_field(await admin.patch(path, json={"max_bytes": 0})) == "max_bytes"
    assert (await api.admin("other").patch(path, json={"keep_events": "1d"})).status_code == 403
    shown = ok(await admin.patch(path, json={"keep_events": "60d", "max_bytes": 10**13}))
    assert (shown["in_settings"], shown["rule"]["keep"]) == (["keep"], "5d")

    main = Installation.from_json(machine(tmp_path / "main").to_json())  # as its children have it
    copy = RetentionRuleCopy(main.data, main.settings, control)
    await copy.declare(api.stores.fleet.documents)
    ok(await admin.patch(path, json={"keep": "30d"}))
    await copy.refresh()
    assert ok(await admin.get("/v1/storage"))["keep"] == "30d"
    chosen = RetentionRule(keep_us=30 * DAY, events_us=60 * DAY)
    removed = CameraKey("default", "removed")
    assigned = {GATE: 7 * DAY, removed: 7 * DAY}
    rules = load_rules(main.data, main.settings, assigned)
    assert (rules.policy.cameras[GATE], rules.policy.cameras[removed]) == (chosen, chosen)
    assert rules.max_size == 10**13

    file = {"keep": "7d", "max_size": "500GB"}  # the built-in values win too, once they are written
    edited = Installation.from_json(machine(tmp_path / "main", storage=file).to_json())
    rules = load_rules(edited.data, edited.settings)
    assert (rules.default, rules.max_size) == (replace(chosen, keep_us=7 * DAY), 500 * 10**9)
    other = machine(tmp_path / "other", storage=file, **SHARED)
    await RetentionRuleCopy(other.data, other.settings, control).refresh()
    rules = load_rules(other.data, other.settings)
    assert (rules.default, rules.max_size) == (chosen, 500 * 10**9)

    main.data.postgres.mkdir()
    rules_file(main.data).unlink()
    assert load_rules(main.data, main.settings, assigned) is None


async def test_forecast_follows_a_default_before_any_recorder_does(parts: Parts) -> None:
    api, _ = parts
    path, gb = "/v1/retention/default", 10**9
    one_day = CameraRetention(own=RetentionValues(keep_us=DAY, key_frames_us=0))
    report = StorageReport(
        at_us=now_us(),
        machine="",
        used_bytes=5 * gb,
        capacity_bytes=9 * gb,
        room_bytes=9 * gb,
        bytes_per_s=2 * gb / 86_400,
        rates=[(CameraRetention(), gb / 86_400), (one_day, gb / 86_400)],
    )
    StorageReport.file(api.installation.data.run, "r").write_text(report.model_dump_json())
    planned = ok(await api.admin().get(f"{path}/forecast?keep_key_frames=15d"))
    assert planned["needed_bytes"] == (1 + 5 + 3) * gb
    smaller = {"max_bytes": 3 * gb}
    assert ok(await api.admin().post(f"{path}/preview", json=smaller))["over_limit_bytes"] == 2 * gb
    ok(await api.admin().patch(path, json=smaller))
    assert ok(await api.admin().get(f"{path}/forecast"))["days_that_fit"] == 2
    guest = ok(await api.admin("other").get(f"{path}/forecast?max_bytes={gb}"))
    assert (guest["days_that_fit"], guest["capacity_bytes"]) == (2, 0)


async def test_default_names_cameras_that_do_not_follow_it_and_can_reach_all(parts: Parts) -> None:
    api, _ = parts
    path, admin, gb = "/v1/retention/default", api.admin(), 10**9
    ok(await admin.patch("/v1/retention/rules", json={"camera": "yard", "keep": "1d"}))
    doors = {"group": "Doors/1", "keep": "2d", "keep_events": "3d"}
    ok(await admin.patch("/v1/retention/rules", json=doors))
    shown = ok(await admin.get(path))
    assert [(e["camera"], e["keep"]) for e in shown["own_keeps"]] == [
        ("gate", "2d"),
        ("yard", "1d"),
    ]
    yard, rate = CameraRetention(own=RetentionValues(keep_us=DAY)), gb / 86_400
    sizes = {"used_bytes": 0, "capacity_bytes": 0, "room_bytes": 5 * gb, "bytes_per_s": rate}
    report = StorageReport(at_us=now_us(), machine="", rates=[(yard, rate)], **sizes)
    StorageReport.file(api.installation.data.run, "r").write_text(report.model_dump_json())
    assert ok(await admin.get(f"{path}/forecast"))["promised_days"] == 1
    planned = ok(await admin.get(f"{path}/forecast?for_all_cameras=true"))
    assert (planned["promised_days"], planned["days_that_fit"]) == (5, 4)

    shown = ok(await admin.patch(path, json={"for_all_cameras": True}))
    assert (shown["own_keeps"], shown["follows_disks"], shown["max_bytes"]) == ([], True, 4 * gb)
    assert ok(await admin.get("/v1/storage"))["max_bytes"] == 4 * gb
    rules = {e["camera"]: e["rule"] for e in ok(await admin.get("/v1/retention/rules"))["items"]}
    assert (rules["gate"]["keep"], rules["gate"]["keep_events"]) == ("5d", "3d")


async def test_events_are_known_only_where_analysis_has_been(parts: Parts) -> None:
    api, control = parts
    times = DatabaseEventTimes(control, asyncio.get_running_loop())
    writer = WindowWriter(api.stores.database, VERSION)
    parked = replace(make_contribution(1, 1, label="car"), still=True)
    await writer.write(make_result(1, parked))
    for window in (3, 5):
        await writer.write(make_result(window, make_contribution(3, window)))
    await writer.skip([make_skipped_window(n, SkipReason.TOO_OLD) for n in range(6, 30)])
    assert await times.read([GATE, YARD], T0, T0 + 100 * S) == {}

    await writer.skip([make_skipped_window(50)])
    found = await asyncio.to_thread(times.event_times, [GATE, YARD], T0, T0 + 100 * S)
    assert found.keys() == {GATE}
    assert found[GATE].events == [Span(start_us=T0 + 6 * S, end_us=T0 + 11 * S)]
    assert [(e.start_us - T0) // S for e in found[GATE].analysed] == [2, 100]


async def test_events_are_unknown_while_the_database_is_away(tmp_path) -> None:
    secrets = machine(tmp_path).database_secrets
    shards = (Shard(url=f"postgresql://nobody@/none?host={tmp_path}"),)
    async with ControlDatabase(shards, secrets, MIGRATION_PACKAGES) as control:
        times = DatabaseEventTimes(control, asyncio.get_running_loop())
        assert await times.read([GATE], T0, T0 + S) == {}
    assert times.problem


async def test_reports_of_a_removed_machine_are_forgotten(parts: Parts) -> None:
    documents = parts[0].stores.fleet.documents
    for name in ("b", "bb"):
        disks = {"used_bytes": 1, "capacity_bytes": 10, "bytes_per_s": 1}
        await documents.put(SYSTEM, StoreReport(id=name, at_us=T0, waiting_bytes=1))
        await documents.put(SYSTEM, StorageReport(id=f"{name}/r", machine=name, at_us=T0, **disks))
    await forget_reports(documents, "b")
    left = [await documents.list(SYSTEM, kind) for kind in (StoreReport, StorageReport)]
    assert [each.id for reports in left for each in reports] == ["bb", "bb/r"]


async def test_reports_of_other_machines_warn_and_keep_events(parts: Parts, tmp_path) -> None:
    api, control = parts
    documents = api.stores.fleet.documents
    other = machine(tmp_path / "other", machine={"name": "b"}, **SHARED)
    report = StorageReport(
        id="b/recorder-0",
        machine="b",
        at_us=now_us(),
        used_bytes=1,
        capacity_bytes=10,
        bytes_per_s=1,
        fits_us=2 * DAY,
        promised_us=5 * DAY,
        warning="too little",
        oldest_us=T0 - 2 * DAY,
        longest_keep_us=30 * DAY,
    )
    (other.data.run / "recorder-0.storage.json").write_text(report.model_dump_json())
    await report_storage(other.data.run, documents)
    reports = ReportReader(StorageReport, api.installation.data.run, documents)
    async with asyncio.timeout(60):  # it does not wait long for the database
        while not (current := await reports.current()):
            await asyncio.sleep(0.01)
    assert current == [report]

    clock = FakeClock(now_us())
    events = EventRetention(
        control, [], lambda: DAY, clock, elsewhere=lambda us: oldest_reported_footage(control, us)
    )
    await events.run_once()
    clock.advance(29 * DAY)
    assert not await events.run_once()
    clock.advance(2 * DAY)
    assert await events.run_once()
    assert not await documents.list(SYSTEM, StorageReport)

    (api.installation.data.run / "recorder-0.storage.json").write_text(report.model_dump_json())
    shown = ok(await api.admin().get("/v1/retention"))
    assert (shown["days_that_fit"], shown["warnings"]) == (2, ["machine b: too little"])
    ann, servers = await api.user("Ann", role="viewer"), Servers(api)
    rule = {"name": "disks", "trigger": "health", "faults": ["disk"]}
    ok(await ann.put("/v1/notification-rules/disks", json=rule))
    servers.use_real_checks()
    await servers.run(40)
    assert [e["kind"] for e in ok(await ann.get("/v1/notifications"))["items"]] == ["retention"]
