"""The files through which a machine among several steers its recorders."""

import json
import socket
from dataclasses import replace

import pytest
from testlib.clock import SteppingClock
from tests.fakes.machines import join, view_of

from kilocam.cameras.exchange.assignment_file import AssignedCamera, camera_item, read_assignment
from kilocam.cli.startup import Startup
from kilocam.core import CameraKey
from kilocam.core.data_dir import DataDir
from kilocam.core.settings import CameraSettings, Settings
from kilocam.fleet import AddressCipher
from kilocam.fleet.machines import ListedCamera, PlacementPlan
from kilocam.fleet.machines.declared_cameras import make_declaration, merge_declarations
from kilocam.recording.machines import corrected_clock
from kilocam.recording.machines.clock_check import ClockCheck
from kilocam.recording.machines.corrected_clock import ClockCorrection
from kilocam.run.installation.installation import Installation
from kilocam.run.installation.local_assignments import LocalAssignments
from kilocam.run.installation.local_machine import announced_address, footage_address
from kilocam.run.installation.machine_identity import log_names, prepare_to_join, remember_declared
from kilocam.run.membership.recording import MachineRecording

SHARED = {"bus": {"url": "nats://127.0.0.1:1"}, "database": {"url": "postgresql://db/kilocam"}}
MINUTE = 60_000_000


def installed(folder, **settings) -> Installation:
    data = DataDir(folder)
    data.open()
    return Installation(data, Settings(**settings))


def camera(name, **values) -> AssignedCamera:
    return AssignedCamera(tenant="default", camera=name, url="rtsp://h/1", keep_us=7, **values)


def declared(name, url="rtsp://h/1") -> CameraSettings:
    return CameraSettings(id=name, url=url)


def recorded(home: Installation) -> list[str]:
    """The cameras of each recorder as one word."""
    cipher = AddressCipher(home.keyring)
    files = [read_assignment(home.data.assignment(name), cipher) for name in home.used_recorders()]
    return ["".join(each.camera for each in file if not each.paused) for file in files]


def test_cameras_stay_with_their_recorder_until_the_next_start(tmp_path):
    home = installed(tmp_path, machine={"recorders": 2})
    LocalAssignments(home).write([*map(camera, "abcdef")])
    assert recorded(home) == ["ace", "bdf"]
    LocalAssignments(home).write([*map(camera, "aceg")])
    assert recorded(home) == ["ace", "g"]
    LocalAssignments(home).write(LocalAssignments(home).read(), rebalance=True)
    assert recorded(home) == ["ac", "eg"]
    known = read_assignment(home.data.assignment("recorder-1"), AddressCipher(home.keyring))
    assert known[0] == replace(camera("a"), url="", hosts=("h",), paused=True, elsewhere=True)


def test_many_new_cameras_are_shared_by_partition(tmp_path):
    home = installed(tmp_path, machine={"recorders": 2})
    LocalAssignments(home).write([camera(f"cam{number}") for number in range(400)])
    first, second = (
        [
            e.key.partition
            for e in read_assignment(file, AddressCipher(home.keyring))
            if not e.paused
        ]
        for file in home.data.assignments.iterdir()
    )
    assert len(first) == len(second) == 200
    assert len(set(first) & set(second)) <= 1


def test_cameras_of_a_recorder_that_no_longer_exists_go_to_the_others(tmp_path):
    LocalAssignments(installed(tmp_path, machine={"recorders": 3})).write([*map(camera, "abc")])
    home = installed(tmp_path, machine={"cores": 2})
    Startup(home, ("127.0.0.1", 0), ["recorder"], print)._prepare()
    assert recorded(home) == ["abc"]
    assert [file.name for file in home.data.assignments.iterdir()] == ["recorder-0.json"]


def test_machine_among_several_hands_over_before_control_stops(tmp_path):
    home = installed(tmp_path, camera=[declared("a")], machine={"recorders": 2}, **SHARED)
    stages = Startup(home, ("127.0.0.1", 0), ["recorder", "control"], print)._prepare()
    names = [child.name for stage in stages for child in stage]
    assert names[:2] == ["recorder-0", "recorder-1"]
    assert names.index("footage-0") < names.index("control-0") < names.index("machine-0")
    assert recorded(home) == ["", ""]  # another machine may record the camera


def test_new_machine_has_its_own_log_names_and_keeps_its_name(tmp_path, monkeypatch):
    home = installed(tmp_path, machine={"name": "x" * 63}, **SHARED)
    prepare_to_join(home)
    assert log_names(home)["recorder-0"].startswith("xxx")
    assert len(log_names(home)["recorder-0"]) < 32
    monkeypatch.setattr(socket, "gethostname", lambda: "Other_Host.example.org")
    assert installed(tmp_path, **SHARED).machine_name == "x" * 63
    assert installed(tmp_path / "new").machine_name == "other-host"


def test_single_machine_continues_its_log_and_knows_what_it_has_declared(tmp_path):
    LocalAssignments(installed(tmp_path)).write([camera("a", declared=True), camera("b")])
    home = installed(tmp_path, **SHARED)
    prepare_to_join(home)
    assert log_names(home)["recorder-0"] == "recorder-0"
    assert remember_declared(home.data.declared_cameras, ["t/c"]) == {"default/a", "t/c"}


def test_footage_server_listens_on_the_way_to_the_queue():
    assert footage_address(Settings(**SHARED)) == ("127.0.0.1", 8001)
    assert announced_address(Settings(machine={"listen": "0.0.0.0:9"}, **SHARED)) == "127.0.0.1:9"


def test_machine_follows_only_a_plan_that_is_made_for_it(tmp_path):
    home = installed(tmp_path, machine={"name": "m"}, camera=[declared("a"), declared("z")])
    cipher, recording = AddressCipher(home.keyring), MachineRecording(home)
    listed = {
        f"default/{name}": ListedCamera(entry=json.dumps(camera_item(camera(name), cipher)))
        for name in "abc"
    }
    recording.assign(None, listed, add_declared=True)
    assert recorded(home) == ["z"]  # unknown to the others
    owners = {"default/a": "other", "default/b": "m", "default/c": "other"}
    plan = PlacementPlan(owners=owners, stand_ins={"default/c": ("m",)})
    recording.assign(plan, listed, add_declared=False)
    assert recorded(home) == ["bcz"]
    MachineRecording(home).assign(None, {}, add_declared=True)
    assert recorded(home) == ["bcz"]


def test_machine_reports_only_cameras_whose_packets_arrive(tmp_path):
    home, now_s = installed(tmp_path), 0
    LocalAssignments(home).write([*map(camera, "ab")])
    recording = MachineRecording(home, lambda: now_s)
    lines = [
        {"tenant": "default", "camera": name, "state": "recording", "last_packet_us": at}
        for name, at in (("a", 5), ("b", 0), ("moved", 5))
    ]
    home.data.camera_status("recorder-0").write_text(json.dumps(lines))
    assert recording.state().cameras == {"default/a"}
    now_s = 30
    assert (recording.state().cameras, recording.state().gets_no_packets) == (set(), True)


def test_camera_is_removed_only_by_the_last_file_that_had_it(tmp_path):
    cipher, view = AddressCipher(installed(tmp_path).keyring), view_of("abc")
    stranger = AddressCipher(installed(tmp_path / "other").keyring)
    usb, other_gate = declared("usb", "v4l2:///dev/video0"), declared("gate", "rtsp://h/2")
    view.declarations = {
        "a": make_declaration("a", [declared("gate")], {"default/usb", "default/old"}, cipher),
        "b": make_declaration("b", [other_gate, usb], set(), cipher),
        "c": make_declaration("c", [declared("secret")], set(), stranger),
    }
    merged = merge_declarations(view, cipher)
    assert merged.cameras == {"default/gate": declared("gate"), "default/usb": usb}
    assert merged.only_on == {"default/usb": ("b",)}
    fates = [merged.fate_of(CameraKey("default", name)) for name in ("old", "secret", "lost")]
    assert fates == ["remove", "keep", "release"]


def test_corrected_time_survives_a_set_clock_and_a_reboot(tmp_path, monkeypatch):
    clock, file = SteppingClock(), tmp_path / "clock.json"
    clock.off = 5 * MINUTE
    ClockCorrection(file, clock).store(0)
    reader = ClockCorrection(file, clock)
    reader.load()
    clock.off = 0
    assert reader.wall_us() == clock.now
    monkeypatch.setattr(corrected_clock, "boot_id", lambda: "the next boot")
    clock.off, reader = 5 * MINUTE, ClockCorrection(file, clock)
    reader.load()
    assert reader.wall_us() == clock.now
    file.write_text("damaged")
    reader.load()
    assert reader.wall_us() == clock.wall_us()


@pytest.mark.asyncio
async def test_correction_changes_only_if_the_offsets_last(tmp_path):
    clock, view, now_s = SteppingClock(), view_of(""), 0
    correction = ClockCorrection(tmp_path / "clock.json", clock)
    check = ClockCheck(correction, lambda: now_s)
    join(view, "a", clock_offset_us=0)
    join(view, "b", clock_offset_us=MINUTE)
    await check.check(view, "b", 9 * MINUTE)
    assert (correction.is_active, check.is_settled) == (True, False)
    join(view, "b", clock_offset_us=0)
    now_s = 10
    await check.check(view, "b", 9 * MINUTE)
    assert (correction.is_active, check.is_settled) == (True, True)
    now_s = 20
    await check.check(view, "b", 9 * MINUTE)
    assert not (tmp_path / "clock.json").exists()
