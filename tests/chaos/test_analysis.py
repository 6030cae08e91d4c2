"""Analysis while its processes are killed and frozen: each window counts once, newest first."""

import signal
from typing import Any

import pytest
from bench import analysis_chaos, analysis_outage
from bench.chaos import camera_groups
from testlib.analyst_machines import (
    ANALYST,
    WITHOUT_ANALYSTS,
    AnalystMachine,
    analyst_machines,
)
from testlib.consistency_check import check_consistency, stored_windows
from testlib.measurements import recording_kilocam
from testlib.process_tree import signal_processes
from testlib.recorder_harness import wait_until
from testlib.running_kilocam import RunningKilocam

from kilocam.core import CameraKey, now_us

CAMERAS = 14
"""One of them shows a street. Partitions are leased at random, and each machine needs a camera."""
OUTAGE_S = 32
"""Windows are read as a backlog only if the oldest has waited for 30 s."""
pytestmark = pytest.mark.timeout(900)


def wait_analysing(machine: AnalystMachine) -> None:
    before = max(0, machine.figure(ANALYST, "looked"))
    wait_until(lambda: machine.figure(ANALYST, "looked") > before, 120, f"{machine.name} analyses")


def wait_live(it: RunningKilocam, from_us: int) -> None:
    def are_all_live() -> bool:
        live = analysis_outage.live_windows(stored_windows(it), from_us)
        return len({row.camera for row in live}) == CAMERAS

    # Each call opens the database.
    wait_until(are_all_live, 120, "new windows of all cameras analysed", every_s=1)


def kill_and_freeze(frozen: AnalystMachine, other: AnalystMachine) -> None:
    """One machine is frozen until it has lost its cameras, while the other loses processes."""
    wait_analysing(frozen)
    wait_analysing(other)
    processes = frozen.all
    signal_processes(processes, signal.SIGSTOP)
    signal_processes(other.workers, signal.SIGKILL)
    wait_analysing(other)
    signal_processes(other.workers, signal.SIGSTOP)
    wait_until(lambda: other.pending, 120, "windows that wait for a frozen worker")
    wait_until(lambda: other.figure(ANALYST, "cameras") == CAMERAS, 120, "all cameras taken over")
    signal_processes(processes, signal.SIGCONT)
    other.wait_replaced(ANALYST, other.kill(ANALYST), seconds=120)
    wait_analysing(frozen)


@pytest.fixture(scope="module")
def people() -> list[dict[str, Any]]:
    """Filled by `result` with the events of people."""
    return []


@pytest.fixture(scope="module")
def result(people: list[dict[str, Any]]) -> analysis_outage.Result:
    """Two machines with analysts: first single faults, then an outage of both."""
    result = analysis_outage.Result(cameras=CAMERAS, seconds=OUTAGE_S)
    groups = camera_groups(CAMERAS)
    with recording_kilocam(groups=groups, roles=WITHOUT_ANALYSTS, own_cpu_share=True) as it:
        recorder = it.pid("recorder-0")
        with analyst_machines(it, 2) as machines:
            kill_and_freeze(*machines)
            # Only windows with activity need catch-up; quiet ones are checked after them.
            keys = [CameraKey("default", f"cam{n}") for n in range(CAMERAS)]
            out_us, back_us = analysis_outage.switch_off(machines, OUTAGE_S, active=keys)
            wait_live(it, back_us)
            to_us = now_us()
            report = check_consistency(it)
            people += it.get_json("/v1/events?class=person&limit=500")["items"]
            _, errors = analysis_chaos.read_logs([it, *machines])
        result.stop(it, report, recorder)
    result.faults += errors
    result.evaluate(report.stored, out_us, back_us, to_us)
    return result


def test_windows_are_kept_once_while_analysts_are_killed_and_frozen(
    result: analysis_outage.Result,
) -> None:
    assert result.faults == []
    assert result.analysed + sum(result.skipped.values()) == result.windows
    assert result.packets > 0


def test_waiting_windows_are_analysed_newest_first(result: analysis_outage.Result) -> None:
    assert result.outage_analysed > 0
    assert result.inverted <= analysis_outage.INVERTED


@pytest.mark.usefixtures("result")
def test_only_the_street_has_events_of_people(people: list[dict[str, Any]]) -> None:
    assert {event["camera"] for event in people} == {"cam0"}


def test_inversions_count_windows_out_of_order() -> None:
    ten_s = 10_000_000
    promised = [("a", start + at) for start in (2 * ten_s, ten_s, 0) for at in (0, 1, 2)]
    assert analysis_outage.inverted_share(promised) == 0
    assert analysis_outage.inverted_share(promised[::-1]) == 1
    assert analysis_outage.inverted_share([*promised[3:], *promised[:3]]) == 0.5
    assert analysis_outage.inverted_share([("a", 0), ("b", ten_s)]) == 0


@pytest.mark.full
@pytest.mark.timeout(2400)
def test_ten_minutes_of_killing_and_freezing_lose_nothing() -> None:
    result = analysis_chaos.prove(100, 600, seed=2)
    assert result.faults == []
    assert result.lost_leases > 0
    assert result.analysed + sum(result.skipped.values()) == result.windows


@pytest.mark.full
def test_analysis_catches_up_after_a_longer_outage() -> None:
    result = analysis_outage.prove(11, 30, 90, learning_s=5)
    assert result.faults == []
    assert result.analysed + sum(result.skipped.values()) == result.windows
    assert result.outage_analysed > 0
    assert result.inverted <= analysis_outage.INVERTED
