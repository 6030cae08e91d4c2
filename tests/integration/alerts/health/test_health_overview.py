"""From the reports of all processes to the health that each user sees, and the wall's pictures."""

import asyncio
import json
from dataclasses import asdict, replace
from types import SimpleNamespace

import pytest
from testlib.clock import FakeClock
from tests.fakes.tenant_home import home_of
from tests.fakes.whole_api import GATE, T0, VAULT, YARD, S, ok

from kilocam.alerts.outputs.cursors import OutputCursorStore
from kilocam.alerts.outputs.home_assistant.bridge import HomeBridge
from kilocam.api.endpoints.health import wall
from kilocam.api.endpoints.health.overview import HealthEndpoints, HealthIn
from kilocam.cameras.types.analysis_effort import Effort, EffortReport, EffortReports, FailingCamera
from kilocam.core import format_time, now_us, parse_time
from kilocam.core.ids import subpartitions_of
from kilocam.core.settings import StreamSettings
from kilocam.core.types.reported_status import ReportedCameraStatus
from kilocam.events import CameraFaultStore, CameraWindowCounts
from kilocam.events.kinds.reported_events import FaultVerdict
from kilocam.events.retention.storage_reports import StorageReport
from kilocam.fleet import SYSTEM, Principal, Role
from kilocam.fleet.access import Caller
from kilocam.fleet.machines import MachineState
from kilocam.fleet.machines.admin import MachineAdmin
from kilocam.fleet.machines.states import MachineStates
from kilocam.run.roles.api.health_overview import build_health

pytestmark = pytest.mark.asyncio

RECORDING = ReportedCameraStatus(
    state="recording", since_us=T0, reason="", bitrate_bps=1, fps=15, last_packet_us=T0 + 10 * S
)
DEAD = replace(
    RECORDING, state="waiting", since_us=T0 + 500 * S, cause="refused", reason="rtsp://h/path: no"
)
FRONT = [{"role": "viewer", "groups": ["Front"]}]
OWNER = Caller(tenant="default", principal=Principal(tenant=SYSTEM, role=Role.ADMIN, subject="a"))


@pytest.fixture(autouse=True)
def own_cache(monkeypatch, tmp_path):
    """The machine's cache may hold a download that failed, which is a problem too."""
    monkeypatch.setenv("KILOCAM_CACHE", str(tmp_path / "cache"))


def report(api, cameras=None, *, warning="", roles=("recorder",), ready=True):
    """Write the files of the recorder and the supervisor."""
    run = api.installation.data.run
    statuses = dict.fromkeys((GATE, YARD, VAULT), RECORDING) | (cameras or {})
    lines = [{"tenant": k.tenant, "camera": k.camera, **asdict(s)} for k, s in statuses.items()]
    (run / "recorder-0.cameras.json").write_text(json.dumps(lines))
    disks = StorageReport(
        id="north/0",
        at_us=now_us(),
        machine="north",
        used_bytes=1,
        capacity_bytes=2,
        bytes_per_s=1,
        warning=warning,
    )
    StorageReport.file(run, "recorder-0").write_text(disks.model_dump_json())
    children = [{"name": f"{e}-0", "role": e, "ready": ready, "figures": {}} for e in roles]
    status = {"updated_us": now_us() + 600 * S, "children": children}
    (run / "status.json").write_text(json.dumps(status))


def start_server(api, clock, model_problem="", machines=(), efforts=None):
    models = json.dumps({"items": [], "problem": model_problem})
    made = api.application
    return build_health(
        api.installation,
        api.stores,
        SimpleNamespace(service=made.notifications, follower=made.follower, health=made.health),
        clock=clock,
        efforts=efforts or EffortReports(clock),
        model_states=lambda: asyncio.sleep(0, machines),
        model_report=lambda: asyncio.sleep(0, models),
    )


async def get_health(server, caller=OWNER):
    return await HealthEndpoints(server).health(caller, HealthIn())


async def test_each_user_sees_only_own_problems(api):
    viewer = await api.user("Vi", grants=FRONT)
    report(api, {GATE: DEAD}, warning="only 2 days fit")
    frozen = FaultVerdict(key=YARD, label="frozen", is_present=True, since_us=T0, at_us=T0 + S)
    await CameraFaultStore(api.stores.database).apply("default", [frozen])
    await api.application.health.check()
    for name in ("hook", "removed"):
        await OutputCursorStore(api.stores.database, "default", name).begin("0")
    hook = OutputCursorStore(api.stores.database, "default", "hook")
    await hook.report(is_failing=True, error="503", failed_us=T0)

    whole = ok(await api.owner().get("/v1/health"))
    assert [(e["kind"], e["camera"] or e["subject"]) for e in whole["problems"]] == [
        ("offline", "gate"),
        ("frozen", "yard"),
        ("short_of_space", "north"),
        ("output_failing", "hook"),
    ]
    assert whole["problems"][0]["since"] == format_time(DEAD.last_packet_us)
    assert whole["usage"]["capacity_bytes"] == 2
    brief = ok(await api.owner().get("/v1/health?brief=true"))
    assert (brief["count"], brief["problems"]) == (4, [])
    for client, kind in ((viewer, "offline"), (api.admin("other"), "short_of_space")):
        own = ok(await client.get("/v1/health"))
        assert (own["count"], own["problems"][0]["kind"], own["usage"]) == (1, kind, None)
        assert not any(e in str(own) for e in ("yard", "north", "2 days", "/path", "machines"))


async def test_processes_and_cpu_load_are_those_of_all_machines(api, monkeypatch):
    report(api, ready=False)
    own, clock = api.installation.machine_name, FakeClock(T0)
    states = MachineStates(
        machines=(
            MachineState(name=own, state="running", not_ready=("recorder-0",), cpu_share=0.1),
            MachineState(name="south", state="running", not_ready=("analyst-0",), cpu_share=0.73),
        )
    )
    monkeypatch.setattr(MachineAdmin, "states", lambda _: asyncio.sleep(0, states))
    server = start_server(api, clock)
    await get_health(server)
    clock.advance(300 * S)
    found = await get_health(server)
    down = sorted(each.subject for each in found.problems if each.kind == "process_down")
    assert (down, found.usage.cpu_share) == (["analyst-0, south", f"recorder-0, {own}"], 0.73)


async def test_health_says_how_closely_each_camera_is_watched(api):
    clock = FakeClock(T0)
    report(api)
    efforts = EffortReports(clock)
    server = start_server(api, clock, efforts=efforts)

    async def shown(caller=OWNER):
        found = (await get_health(server, caller)).effort
        return [(each.effort, each.cause, each.cameras) for each in found]

    assert await shown() == []
    efforts.add(EffortReport(effort=Effort.HIGH, highest=Effort.HIGH, partitions=tuple(range(64))))
    assert await shown() == [("high", "setting", ["gate", "yard"])]
    parts = subpartitions_of(YARD.partition)
    efforts.add(EffortReport(effort=Effort.LOW, highest=Effort.FULL, partitions=tuple(parts)))
    assert await shown() == [("low", "load", ["yard"]), ("high", "setting", ["gate"])]
    assert "no time" in (await get_health(server)).effort[0].text
    viewer = replace(OWNER, principal=replace(OWNER.principal, cameras=frozenset({"gate"})))
    assert await shown(viewer) == [("high", "setting", ["gate"])]
    clock.advance(60 * S)
    assert await shown() == []


async def test_camera_whose_windows_fail_is_a_problem_and_not_watched(api):
    report(api, roles=("recorder", "analyst"))
    for key in (GATE, YARD):
        await api.see(key)
    efforts = EffortReports(clock := FakeClock(T0))
    full = EffortReport(effort=Effort.FULL, highest=Effort.FULL, partitions=tuple(range(64)))
    viewer = replace(OWNER, principal=replace(OWNER.principal, role=Role.VIEWER))
    for reason, cause in (("failed", "failed"), ("refused", "rejected")):
        efforts.add(replace(full, failing=(FailingCamera(GATE, reason, T0 - 30 * S, "boom"),)))
        server = start_server(api, clock, efforts=efforts)
        for caller, detail in ((OWNER, "boom"), (viewer, "")):
            health = await get_health(server, caller)
            assert [(e.kind, e.camera, e.cause, e.detail, e.since) for e in health.problems] == [
                ("not_analysed", "gate", cause, detail, format_time(T0 - 30 * S))
            ]
            assert [each.cameras for each in health.effort] == [["yard"]]


async def test_new_camera_with_an_unknown_codec_is_a_problem_after_a_minute(api, monkeypatch):
    report(api, roles=("recorder", "analyst"))
    counts = [
        CameraWindowCounts(camera="gate", skipped={"codec": 31}),
        CameraWindowCounts(camera="yard", skipped={"overload": 31}),
    ]
    monkeypatch.setattr(
        api.stores.events, "window_counts", lambda *_, **__: asyncio.sleep(0, counts)
    )
    (found,) = (await get_health(start_server(api, FakeClock(T0)))).problems
    assert (found.kind, found.camera, found.cause) == ("not_analysed", "gate", "codec")


async def test_retries_and_restarts_do_not_move_the_start_of_a_problem(api):
    clock = FakeClock(T0)

    async def starts(server, *, is_broken=True):
        clock.advance(60 * S)
        never_seen = replace(DEAD, last_packet_us=0, since_us=clock.wall_us())
        report(api, {GATE: never_seen} if is_broken else {}, warning="full" * is_broken)
        await server.watch()
        clock.advance(60 * S)
        return [each.since for each in (await get_health(server)).problems]

    first = [format_time(T0 + 60 * S)] * 2
    assert await starts(start_server(api, clock)) == first
    assert await starts(server := start_server(api, clock)) == first
    assert ok(await api.admin().get("/v1/cameras/gate"))["status"]["since"] == first[0]
    assert await starts(server, is_broken=False) == []
    assert await starts(server) == [format_time(T0 + 420 * S)] * 2


async def test_answer_names_the_start_of_an_outage(api):
    report(api, {GATE: DEAD})
    given = {"question": "which cameras are offline?", "timezone": "UTC"}
    answer = ok(await api.admin().post("/v1/ask", json=given))["answer"]
    assert format_time(DEAD.last_packet_us)[11:16] in answer
    assert format_time(DEAD.since_us)[11:16] not in answer


async def test_failed_download_is_one_problem(api):
    report(api, roles=("recorder", "analyst"))
    failed = SimpleNamespace(name="b", state="failed", problem="b cannot be downloaded")
    for text, count in (("", 1), (f"a replaces b: {failed.problem}", 1), ("c is broken", 2)):
        server = start_server(api, FakeClock(T0), text, [SimpleNamespace(models=[failed])])
        assert (await get_health(server)).count == count


async def test_all_is_well_needs_every_report_and_recent_analysis(api):
    clock = FakeClock(T0)
    notice = "a detects objects in place of b: it is not installed; run kilocam models add b"

    async def health(model_problem=notice):
        return await get_health(start_server(api, clock, model_problem))

    report(api, roles=("recorder", "analyst"))
    assert (await health()).state == "unchecked"
    for key in (GATE, YARD):
        await api.see(key)
    assert (await health()).state == "well"
    assert [each.detail for each in (await health(f"{notice}; broken")).problems] == ["broken"]
    StorageReport.file(api.installation.data.run, "recorder-0").unlink()
    assert (await health()).state == "unchecked"
    clock.advance(310 * S)
    late = await health()
    assert (late.count, [each.kind for each in late.problems]) == (1, ["not_analysed"] * 2)


async def test_process_that_starts_is_no_problem_until_that_lasts(api):
    server = start_server(api, clock := FakeClock(T0))
    report(api, ready=False)
    assert (await get_health(server)).state == "unchecked"
    clock.advance(31 * S)
    (found,) = (await get_health(server)).problems
    assert (found.subject, found.since) == ("recorder-0", format_time(T0))


async def test_wall_screen_gets_last_picture_and_activity_of_own_cameras(api, monkeypatch):
    screen = await api.user("Hall", kind="screen", grants=FRONT)
    report(api, {GATE: DEAD})
    url = "/v1/cameras/gate/still.jpg"
    plain = await screen.get(url)
    assert T0 + 7 * S < parse_time(plain.headers["Kilocam-Taken"]) < T0 + 10 * S
    mask = {"kind": "mask", "polygon": [[0, 0], [1, 0], [1, 1]]}
    ok(await api.admin().put("/v1/cameras/gate/rules/window", json=mask))
    assert (await api.admin().get(url)).content == plain.content
    assert (await screen.get(url)).raise_for_status().content != plain.content

    await api.see(GATE, label="car")
    await api.see(YARD)
    monkeypatch.setattr(wall, "now_us", lambda: T0 + 5 * S)
    assert ok(await api.admin().get("/v1/active-cameras"))["items"] == ["yard", "gate"]
    assert ok(await screen.get("/v1/active-cameras"))["items"] == ["gate"]


async def test_reported_failure_reaches_only_its_audience(api):
    report(api, roles=("recorder", "api"))
    file = api.installation.data.run / "status.json"
    status = json.loads(file.read_text())
    for number, child in enumerate(status["children"]):
        failure = {"subject": "task", "detail": "db.internal", "since_us": T0 + number}
        child["failures"] = [
            {"kind": "common", "area": "sites", **failure},
            {"kind": "theirs", "area": "outputs", "tenant": "other", **failure},
        ]
    file.write_text(json.dumps(status))

    async def seen(client):
        found = ok(await client.get("/v1/health"))["problems"]
        assert {each["since"] for each in found} <= {format_time(T0)}
        return sorted((e["area"], e["kind"], e["subject"], e["detail"]) for e in found)

    common = "sites", "common", "task", "db.internal"
    theirs = "outputs", "theirs", "task, tenant other", "db.internal"
    assert await seen(api.owner()) == [theirs, common]
    assert await seen(api.admin()) == [common]
    assert await seen(api.admin("other")) == [("outputs", "theirs", "", "")]
    assert await seen(await api.user("Vi", grants=FRONT)) == []


async def test_one_cause_is_one_problem(api):
    report(api, {YARD: DEAD}, warning="disk is full")
    file = api.installation.data.run / "status.json"
    status, task = json.loads(file.read_text()), {"kind": "task_failing", "area": "machines"}
    onvif = {"kind": "onvif_failing", "area": "cameras", "detail": "refused"}
    status["children"][0]["failures"] = [
        *({**task, "subject": name, "detail": "no queue", "since_us": ord(name)} for name in "abc"),
        {**task, "subject": "writing", "detail": "disk is full"},
        *({**onvif, "tenant": key.tenant, "camera": key.camera} for key in (GATE, YARD, VAULT)),
    ]
    file.write_text(json.dumps(status))
    found = ok(await api.owner().get("/v1/health"))["problems"]
    assert {(each["kind"], each["camera"] or each["subject"]) for each in found} == {
        ("offline", "yard"),
        ("onvif_failing", "gate"),
        ("short_of_space", "north"),
        ("task_failing", "a (+2)"),
    }


async def test_kinds_of_problems_are_listed_in_each_language(api):
    viewer = await api.user("Vi", grants=FRONT)
    titles = set()
    for language in ("en", "DE", "es"):
        items = ok(await viewer.get("/v1/problem-kinds", params={"language": language}))["items"]
        assert all(each["title"] and each["advice"] for each in items)
        titles |= {each["title"] for each in items if each["kind"] == "not_copied"}
    assert len(titles) == 3
    assert (await viewer.get("/v1/problem-kinds?language=xx")).status_code == 422


async def test_home_assistant_gets_the_list_of_its_tenant_without_details(api):
    clock = FakeClock(now_us())
    server = start_server(api, clock)

    async def published(tenant="default"):
        stream = StreamSettings(name="home", kind="mqtt", url="mqtt://broker", tenant=tenant)
        home = home_of(api, stream)
        topics = dict(await HomeBridge(stream, home, clock, "status").update([]))
        config = json.loads(topics[f"homeassistant/binary_sensor/kilocam-{tenant}/problem/config"])
        return topics[config["state_topic"]], json.loads(topics[config["json_attributes_topic"]])

    report(api, ready=False)
    await server.watch()
    assert await published() == ("None", {"count": 0, "problems": []})
    clock.advance(20 * S)
    report(api, {GATE: DEAD}, warning="only 2 days fit")
    await server.watch()
    state, listed = await published()
    assert (state, [(e["title"], e["camera"] or e["subject"]) for e in listed["problems"]]) == (
        "ON",
        [("Offline", "gate"), ("Too little disk space", "north")],
    )
    assert not any(each in str(listed) for each in ("2 days", "rtsp"))
    theirs = str(await published("other"))
    assert not any(each in theirs for each in ("gate", "north"))
    report(api)
    clock.advance(60 * S)
    await server.watch()
    assert await published() == ("OFF", {"count": 0, "problems": []})
