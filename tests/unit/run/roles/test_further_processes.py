"""Which processes `kilocam up` starts on a large machine, and what they share."""

import asyncio
import os
from dataclasses import replace

import pytest
from tests.unit.run.roles.test_machine_files import camera, installed, recorded

from kilocam.analysis.scheduling.learned_thresholds import (
    load_machine_thresholds,
    own_thresholds,
    save_thresholds,
)
from kilocam.analysis.scheduling.types import ActivityBaseline
from kilocam.cli.startup import Startup
from kilocam.core import CameraKey
from kilocam.core.background import in_background
from kilocam.core.ids import subpartitions_of
from kilocam.recording.types.sub_streams import sub_stream_key
from kilocam.run.installation.installation import Installation
from kilocam.run.installation.local_assignments import LocalAssignments
from kilocam.run.roles.analyst.machine_share import follow_shares
from kilocam.run.supervisor.child_spec import ChildState, ChildStatus
from kilocam.run.supervisor.status import write_status

LARGE = {"cores": 16, "memory": "64GiB"}


@pytest.fixture(autouse=True)
def _small_recorders(monkeypatch) -> None:
    monkeypatch.setattr("kilocam.run.installation.local_assignments.CAMERAS_PER_RECORDER", 3)


def report(home: Installation, loads: dict[str, float]) -> None:
    running = ChildStatus(
        name="",
        role="",
        state=ChildState.RUNNING,
        ready=True,
        pid=1,
        since_us=0,
        restarts=0,
        reason="",
        says="",
        figures={},
    )
    children = [replace(running, name=name, load=load) for name, load in loads.items()]
    write_status(home.data.run, "running", children)


def children(home: Installation) -> dict:
    roles = ["recorder", "analyst", "api"]
    stages = Startup(home, ("127.0.0.1", 0), roles, print)._stages(home)
    found = (child for stage in stages for child in stage if child.role in roles)
    return {child.name: child for child in found}


def at_once(home: Installation) -> list[str]:
    return [name for name, each in children(home).items() if not (each.is_needed or each.scaling)]


def test_large_machine_starts_one_process_of_each_kind(tmp_path):
    home = installed(tmp_path, machine=LARGE)
    assert at_once(home) == ["recorder-0", "analyst-0", "api-0"]
    assert {"recorder-3", "analyst-1", "api-3"} < children(home).keys()


def test_numbers_that_are_set_start_at_once(tmp_path):
    two = {"processes": 2}
    home = installed(tmp_path, machine={"cores": 2, "recorders": 2}, analysis=two, http=two)
    assert at_once(home) == list(children(home))
    assert len(at_once(home)) == 6


def test_children_count_with_the_cores_that_the_supervisor_found(tmp_path, monkeypatch):
    home = installed(tmp_path)
    config = home.to_json()
    monkeypatch.setattr(os, "sched_getaffinity", lambda _: set(range(999)))
    assert Installation.from_json(config).limits == home.limits


def test_further_recorder_gets_only_new_cameras_and_stays(tmp_path):
    home = installed(tmp_path, machine=LARGE)
    files, is_needed = LocalAssignments(home), children(home)["recorder-1"].is_needed
    files.write([*map(camera, "abc")])
    assert (recorded(home), is_needed()) == (["abc"], False)
    files.write([*map(camera, "abcde")])
    assert (recorded(home), is_needed()) == (["abc", "de"], True)
    files.write([*map(camera, "abd")], rebalance=True)
    assert recorded(home) == ["ab", "d"]
    assert at_once(home)[:3] == ["recorder-0", "recorder-1", "analyst-0"]


def test_busy_recorder_gets_no_new_camera(tmp_path):
    home = installed(tmp_path, machine={**LARGE, "cores": 8})
    files = LocalAssignments(home)
    files.write([camera("a")])
    report(home, {"recorder-0": 0.9})
    files.write([*map(camera, "abc")])
    assert recorded(home) == ["a", "bc"]
    report(home, {"recorder-0": 0.9, "recorder-1": 0.9})
    files.write([*map(camera, "abcd")])
    assert recorded(home) == ["ad", "bc"]


def test_cameras_of_an_earlier_release_are_divided_at_the_start(tmp_path):
    LocalAssignments(installed(tmp_path, machine={"cores": 2})).write([*map(camera, "abcdefg")])
    home = installed(tmp_path, machine=LARGE)
    LocalAssignments(home).write(LocalAssignments(home).read(), rebalance=True)
    assert recorded(home) == ["abc", "df", "eg"]


@pytest.mark.asyncio
async def test_share_that_is_set_is_divided_among_the_analysts_that_run(tmp_path, monkeypatch):
    monkeypatch.setattr("kilocam.run.roles.analyst.machine_share._EVERY_S", 0.01)
    home = installed(tmp_path, machine=LARGE, analysis={"strong_share": 0.5})
    report(home, {"analyst-0": 0, "analyst-1": 0, "api-0": 0})
    given = asyncio.Queue()
    async with in_background(follow_shares(home.data.run, home.limits, given.put_nowait)):
        assert [(await given.get()).second_detector for _ in range(2)] == [0.5, 0.25]


def test_analyst_starts_with_the_newest_baselines_of_all(tmp_path):
    home = installed(tmp_path, machine=LARGE)
    gate, yard = CameraKey("t", "gate"), CameraKey("t", "yard")
    old, new = ActivityBaseline(active=False), ActivityBaseline(active=True)
    save_thresholds(home.data.learned_thresholds("analyst-0"), {gate: new})
    save_thresholds(home.data.learned_thresholds("analyst-1"), {gate: old, yard: old})
    os.utime(home.data.learned_thresholds("analyst-1"), (1, 1))
    files = map(home.data.learned_thresholds, home.analyst_names)
    assert load_machine_thresholds(files) == {gate: new, yard: old}


def test_analyst_saves_baselines_of_sub_streams_and_subpartitions() -> None:
    gate, yard = CameraKey("t", "gate"), CameraKey("t", "yard")
    learnt = dict.fromkeys((gate, sub_stream_key(gate), yard), ActivityBaseline())
    [subpartition] = filter(gate.is_in, subpartitions_of(gate.partition))
    for leased in gate.partition, subpartition:
        assert list(own_thresholds(learnt, [leased])) == [gate, sub_stream_key(gate)]
