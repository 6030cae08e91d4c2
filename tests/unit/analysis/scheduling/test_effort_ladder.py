from collections.abc import Mapping
from itertools import groupby, product

import pytest
from tests.unit.analysis.scheduling.test_scheduler import T0, S, SchedulerWithClock, _key

from kilocam.analysis.scheduling.effort_ladder import EffortLadder
from kilocam.analysis.scheduling.options import SchedulerOptions
from kilocam.analysis.scheduling.scheduler import Scheduler
from kilocam.analysis.scheduling.types import WindowQueue
from kilocam.cameras.types.analysis_effort import Effort
from kilocam.events.kinds.analysis_results import SkipReason

MINIMAL, LOW, MEDIUM, HIGH, FULL = Effort


class Machine:
    def __init__(self, highest: Effort = FULL) -> None:
        self.ladder, self.now_s = EffortLadder(highest, workers=2), 0

    def run(self, seconds: int, loads: Mapping[Effort, float]) -> list[Effort]:
        """The step in each second; a step without a given load takes little time."""
        steps = []
        for _ in range(seconds):
            self.now_s += 1
            self.ladder.record_load(loads.get(self.ladder.step, 0.2), self.now_s * S)
            steps.append(self.ladder.step)
        return steps


def changes(steps: list[Effort]) -> list[Effort]:
    return [step for step, _ in groupby(steps)]


@pytest.mark.parametrize("highest", Effort)
def test_idle_machine_stays_at_the_highest_step_that_is_allowed(highest: Effort) -> None:
    assert changes(Machine(highest).run(300, {})) == [highest]


def test_full_machine_steps_down_within_seconds_and_climbs_back() -> None:
    machine = Machine()
    machine.run(60, {})
    assert changes(machine.run(12, dict.fromkeys(Effort, 1.0))) == [FULL, HIGH, MEDIUM, LOW]
    assert changes(machine.run(90, {})) == [LOW, MEDIUM, HIGH, FULL]


def test_short_burst_changes_nothing_but_a_lasting_high_load_does() -> None:
    machine = Machine()
    machine.run(60, {})
    assert changes(machine.run(5, {FULL: 0.85}) + machine.run(30, {})) == [FULL]
    assert changes(machine.run(60, {FULL: 0.85, HIGH: 0.6})) == [FULL, HIGH]


def test_step_that_does_not_fit_is_tried_ever_more_seldom() -> None:
    machine, loads = Machine(), {FULL: 1.0, HIGH: 0.4}
    machine.run(600, loads)
    steps = machine.run(3600, loads)
    assert set(steps) == {HIGH, FULL}
    assert changes(steps).count(FULL) <= 4
    assert steps.count(FULL) <= 20
    assert machine.run(40, {})[-1] is FULL  # with a lighter load it does not wait that long


def test_large_fleet_begins_low_and_never_tries_more() -> None:
    machine = Machine()
    machine.ladder.record_cameras(1000)
    assert changes(machine.run(600, {})) == [LOW]
    machine.ladder.record_cameras(60)
    assert changes(machine.run(600, {})) == [MEDIUM, HIGH]


def at_step(effort: Effort) -> SchedulerWithClock:
    harness = SchedulerWithClock()
    harness.scheduler = Scheduler(SchedulerOptions(workers=1, effort=effort))
    return harness


@pytest.mark.parametrize(("moves", "expected"), [(True, [0.5, 1, 1.5, 2, 2.5]), (False, [1])])
def test_follow_ups_come_with_each_piece_and_count_as_no_window(moves, expected) -> None:
    harness = at_step(FULL)
    harness.offer("gate", 0)
    harness.analyse_next(found=moves)
    times = []
    while (due_us := harness.scheduler.next_due_us(T0 + round(harness.now * S))) is not None:
        assert harness.take() is None
        harness.now = (due_us - T0) / S
        job = harness.must_take()
        assert (job.queue, job.pending.start_us) == (WindowQueue.FOLLOW_UP, T0)
        harness.complete(job, found=moves)
        times.append(round(harness.now, 1))
    assert times == expected
    counts = harness.scheduler.counts()[_key("gate")]
    assert (counts.offered, counts.looked, counts.pending) == (1, 1, 0)


def test_failed_follow_up_skips_nothing_and_the_next_window_continues() -> None:
    harness = at_step(FULL)
    harness.offer("gate", 0)
    harness.analyse_next(found=True)
    harness.now = 0.6
    harness.scheduler.give_up(harness.must_take(), cost_us=1, reason=SkipReason.FAILED)
    harness.now = 2
    harness.offer("gate", 2)
    job = harness.must_take()
    assert (job.queue, job.previous.start_us, harness.skipped()) == (WindowQueue.LIVE, T0, [])


def test_new_window_goes_before_follow_ups_of_other_cameras() -> None:
    harness = at_step(FULL)
    harness.offer("gate", 0)
    harness.analyse_next(found=True)
    harness.now = 1
    harness.offer("yard", 1)
    assert [harness.must_take().key.camera for _ in range(2)] == ["yard", "gate"]


def test_windows_that_piled_up_before_a_start_are_no_lasting_overload() -> None:
    harness = at_step(FULL)
    harness.now = 8
    for camera, start in product("abcdefghijkl", range(0, 10, 2)):
        harness.offer(camera, start)
    assert harness.scheduler.effort is MINIMAL
    for second in range(3):
        harness.scheduler.record_load(0.3, second * S)
    assert harness.scheduler.effort is FULL


def test_lowest_step_analyses_no_rest_of_a_window() -> None:
    harness = at_step(MINIMAL)
    harness.offer("gate", 0)
    harness.analyse_next(found=True)
    harness.now = 2
    assert harness.take() is None
    harness.offer("gate", 2)
    assert harness.must_take().previous is None
    assert not harness.scheduler.key_frames_only  # that is the sign of overload
