"""Properties of the scheduler under any sequence of calls, and its fairness with a virtual
clock."""

import heapq
import random
from collections import Counter

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from tests.fakes.scheduler_invariants import check_invariants

from kilocam.analysis.scheduling.options import SchedulerOptions
from kilocam.analysis.scheduling.scheduler import Scheduler
from kilocam.analysis.scheduling.types import ScheduledWindow
from kilocam.cameras.types.analysis_effort import Effort
from kilocam.core import CameraKey, GopRef
from kilocam.core.bus import StreamPosition
from kilocam.events.kinds.analysis_results import SkipReason

S = 1_000_000
T0 = 1_700_000_000 * S


def _ref(camera: str, start_us: int, complexity: float = 0.0, onset: float = 0.0) -> GopRef:
    return GopRef(
        tenant="default",
        camera=camera,
        session=1,
        epoch=1,
        start_us=start_us,
        gop_us=start_us,
        complexity=complexity,
        onset=onset,
        bytes_before=0,
        codec="h264",
        durable=False,
    )


_camera = st.sampled_from(["a", "b", "c"])
_ops = st.one_of(
    st.tuples(
        st.just("offer"),
        _camera,
        st.integers(-8, 2),
        st.sampled_from([0.0, 1e2, 1.05e2, 1e3]),
    ),
    st.tuples(st.just("onset"), _camera, st.integers(-8, 2), st.sampled_from([1e2, 1e3])),
    st.tuples(st.just("take")),
    st.tuples(st.just("settle"), st.booleans(), st.booleans(), st.integers(0, 60 * S)),
    st.tuples(st.just("give up")),
    st.tuples(st.just("forget"), _camera),
    st.tuples(st.just("wait"), st.sampled_from([0.1, 0.6, 2.0, 7.0, 4000.0])),
)


@settings(max_examples=150, deadline=None)
@given(st.lists(_ops, max_size=80), st.sampled_from(Effort))
def test_every_window_is_counted_once(ops: list[tuple[object, ...]], effort: Effort) -> None:
    scheduler = Scheduler(SchedulerOptions(workers=2, effort=effort))
    now, position = T0, 0
    in_flight: list[ScheduledWindow] = []
    open_windows: set[tuple[str, int]] = set()
    for op in ops:
        match op:
            case ("offer", str(camera), int(ago), float(complexity)):
                position += 1
                start = now // (2 * S) * 2 * S + ago * 2 * S
                if scheduler.offer(
                    _ref(camera, start, complexity), StreamPosition(1, position), now
                ):
                    assert (camera, start) not in open_windows
                    open_windows.add((camera, start))
            case ("onset", str(camera), int(ago), float(onset)):
                start = now // (2 * S) * 2 * S + ago * 2 * S
                known = (camera, start) in open_windows
                if scheduler.offer(
                    _ref(camera, start, 1.0, onset), StreamPosition(1, position), now
                ):
                    assert not known  # the first telling was lost
                    open_windows.add((camera, start))
            case ("take",):
                look = scheduler.take(now)
                if look is None:
                    due = scheduler.next_due_us(now)
                    assert due is None or due > now
                else:
                    assert all(look.key != other.key for other in in_flight)
                    in_flight.append(look)
            case ("settle", bool(changed), bool(found), int(cost)) if in_flight:
                look = in_flight.pop(0)
                scheduler.complete(look, cost_us=cost, changed=changed, found=found)
                open_windows.discard((look.key.camera, look.pending.start_us))
            case ("give up",) if in_flight:
                look = in_flight.pop()
                scheduler.give_up(look, cost_us=0, reason=SkipReason.FAILED)
            case ("forget", str(camera)):
                partition = CameraKey("default", camera).partition
                scheduler.drop_partition(partition)
                open_windows = {w for w in open_windows if _partition(w[0]) != partition}
                in_flight = [look for look in in_flight if look.partition != partition]
            case ("wait", float(seconds)):
                now += round(seconds * S)
        check_invariants(scheduler)
        for skipped in scheduler.drain_skipped():
            open_windows.discard((skipped.window.camera, skipped.window.start_us))
        assert scheduler.pending == len(open_windows)


def _partition(camera: str) -> int:
    return CameraKey("default", camera).partition


class Simulation:
    """Cameras with key frame intervals and workers with a cost per analysis, on a virtual clock."""

    def __init__(self, *, workers: int, cost_us: int, seed: int) -> None:
        self.scheduler = Scheduler(SchedulerOptions(workers=workers))
        self.random = random.Random(seed)
        self.workers, self.cost_us = workers, cost_us
        self.events: list[tuple[int, int, str, object]] = []
        self.sequence = 0
        self.idle = workers
        self.looks: Counter[str] = Counter()
        self.gaps: dict[str, int] = {}
        self.last: dict[str, int] = {}
        self.from_us = T0
        self.skipped: Counter[SkipReason] = Counter()

    def at(self, when: int, kind: str, what: object) -> None:
        self.sequence += 1
        heapq.heappush(self.events, (when, self.sequence, kind, what))

    def camera(self, name: str, interval_us: int, *, busy: bool = True) -> None:
        first = T0 + self.random.randrange(interval_us)
        self.at(first, "offer", (name, interval_us, busy))

    def run(self, until_us: int) -> None:
        while self.events and self.events[0][0] <= until_us:
            now, _, kind, what = heapq.heappop(self.events)
            if kind == "offer":
                self._offer(now, what)
            elif kind == "done":
                self._done(what)
            self._take(now)
            for skipped in self.scheduler.drain_skipped():
                self.skipped[skipped.reason] += 1

    def _offer(self, now: int, what: object) -> None:
        assert isinstance(what, tuple)
        name, interval_us, busy = what
        complexity = 0.0 if busy else 100 * self.random.lognormvariate(0, 0.05)
        self.scheduler.offer(_ref(name, now, complexity), StreamPosition(1, self.sequence), now)
        self.at(now + interval_us, "offer", what)

    def _done(self, what: object) -> None:
        assert isinstance(what, ScheduledWindow)
        self.idle += 1
        self.scheduler.complete(what, cost_us=self.cost_us, changed=False, found=False)

    def _take(self, now: int) -> None:
        while self.idle and (look := self.scheduler.take(now)) is not None:
            self.idle -= 1
            name = look.key.camera
            if now >= self.from_us:
                self.looks[name] += 1
                gap = now - self.last.get(name, self.from_us)
                self.gaps[name] = max(self.gaps.get(name, 0), gap)
                self.last[name] = now
            self.at(now + self.cost_us, "done", look)
        due = self.scheduler.next_due_us(now) if self.idle else None
        if due is not None and due > now:
            self.at(due, "wake", None)


@pytest.mark.parametrize("seed", [1, 2, 3])
def test_overload_is_shared_evenly_between_cameras(seed: int) -> None:
    # 100 windows a second at 1 s and 25 at 4 s; two workers at 80 ms do 25 analyses a second.
    simulation = Simulation(workers=2, cost_us=80_000, seed=seed)
    names = [f"fast{i}" for i in range(100)] + [f"slow{i}" for i in range(100)]
    for name in names:
        simulation.camera(name, S if name.startswith("fast") else 4 * S)
    simulation.from_us = T0 + 30 * S
    simulation.run(T0 + 210 * S)

    looks = [simulation.looks[name] for name in names]
    assert min(looks) > 0
    assert max(looks) / min(looks) <= 2
    check_invariants(simulation.scheduler)
    assert simulation.skipped[SkipReason.OVERLOAD] + simulation.scheduler.pending > 10_000


def _run_200_cameras(busy_count: int, cost_us: int) -> Simulation:
    simulation = Simulation(workers=2, cost_us=cost_us, seed=4)
    for i in range(200):
        simulation.camera(f"c{i}", 2 * S, busy=i < busy_count)
    simulation.from_us = T0 + 60 * S
    simulation.run(T0 + 180 * S)
    return simulation


@pytest.mark.parametrize(("busy_count", "cost_us"), [(20, 60_000), (60, 86_000)])
def test_200_cameras_are_each_analysed_within_10_seconds(busy_count: int, cost_us: int) -> None:
    simulation = _run_200_cameras(busy_count, cost_us)

    assert len(simulation.gaps) == 200
    assert max(simulation.gaps.values()) < 10 * S
    assert simulation.skipped[SkipReason.QUIET] > 0
    assert simulation.skipped[SkipReason.OVERLOAD] == 0


@pytest.mark.parametrize("cost_us", [90_000, 100_000])
def test_late_quiet_cameras_do_not_starve_busy_ones(cost_us: int) -> None:
    simulation = _run_200_cameras(20, cost_us)

    assert max(simulation.gaps.values()) > 10 * S
    assert max(simulation.gaps[f"c{i}"] for i in range(20)) < 10 * S


def test_pending_windows_are_limited_under_long_overload() -> None:
    simulation = Simulation(workers=1, cost_us=2 * S, seed=5)
    for i in range(50):
        simulation.camera(f"c{i}", S)
    simulation.run(T0 + 600 * S)

    # A fifth of one worker's hour at 2 s an analysis reaches 360 windows, and each camera's newest.
    assert simulation.scheduler.pending <= 360 + 50 + 1
    check_invariants(simulation.scheduler)
