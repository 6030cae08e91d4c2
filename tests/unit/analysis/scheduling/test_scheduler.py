import itertools
import math
from collections.abc import Callable, Mapping
from dataclasses import replace
from types import MappingProxyType

import pytest
from tests.fakes.scheduler_invariants import check_invariants

from kilocam.analysis.scheduling.activity_threshold import MAX_LEVEL, MIN_LEVEL
from kilocam.analysis.scheduling.backlog import MIN_BACKLOG
from kilocam.analysis.scheduling.options import SchedulerOptions
from kilocam.analysis.scheduling.scheduler import Scheduler
from kilocam.analysis.scheduling.types import ActivityBaseline, ScheduledWindow, WindowQueue
from kilocam.analysis.scheduling.window_dispatcher import QueueShares
from kilocam.core import CameraKey, GopRef
from kilocam.core.bus import StreamPosition
from kilocam.events.kinds.analysis_results import SkipReason

S = 1_000_000
HOUR = 3600 * S
T0 = 1_700_000_000 * S


def _key(camera: str) -> CameraKey:
    return CameraKey("default", camera)


def _ref(camera: str, start: float, complexity: float = 0.0, onset: float = 0.0) -> GopRef:
    start_us = T0 + round(start * S)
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


class SchedulerWithClock:
    """A scheduler with a clock in seconds."""

    def __init__(
        self,
        weight: Callable[[CameraKey], float] = lambda _: 1.0,
        share: float = 0.2,
        learnt: Mapping[CameraKey, ActivityBaseline] = MappingProxyType({}),
        audit_every: int = 1 << 40,
    ) -> None:
        options = SchedulerOptions(
            workers=1,
            weight=weight,
            backlog_share=share,
            overload_backlog_share=share / 2,
            audit_every=audit_every,
        )
        self.scheduler = Scheduler(options, learnt)
        self.now = 0.0
        self.positions = 0

    def offer(self, camera: str, start: float, complexity: float = 0.0, onset: float = 0.0) -> bool:
        self.positions += 1
        ref = _ref(camera, start, complexity, onset)
        is_new = self.scheduler.offer(
            ref, StreamPosition(1, self.positions), T0 + round(self.now * S)
        )
        check_invariants(self.scheduler)
        return is_new

    def take(self) -> ScheduledWindow | None:
        job = self.scheduler.take(T0 + round(self.now * S))
        check_invariants(self.scheduler)
        return job

    def must_take(self) -> ScheduledWindow:
        job = self.take()
        assert job is not None
        return job

    def complete(
        self,
        job: ScheduledWindow,
        *,
        cost: float = 0.05,
        changed: bool = False,
        found: bool = False,
    ) -> None:
        self.scheduler.complete(job, cost_us=round(cost * S), changed=changed, found=found)
        check_invariants(self.scheduler)

    def analyse_next(self, *, found: bool = False) -> tuple[str, float]:
        job = self.must_take()
        self.complete(job, found=found)
        return job.key.camera, (job.pending.start_us - T0) / S

    def analyse_until_live(self) -> list[WindowQueue]:
        queues = []
        while WindowQueue.LIVE not in queues:
            job = self.must_take()
            queues.append(job.queue)
            self.complete(job)
        return queues

    def drain(self) -> list[float]:
        """Analyse all windows that are due; returns their starts."""
        starts = []
        while (job := self.take()) is not None:
            self.complete(job)
            starts.append((job.pending.start_us - T0) / S)
        return starts

    def skipped(self) -> list[tuple[float, SkipReason]]:
        drained = self.scheduler.drain_skipped()
        return [((each.window.start_us - T0) / S, each.reason) for each in drained]

    def learn_quiet_scene(self, camera: str, until: float) -> None:
        """Offer a window of constant complexity every 2 s and analyse it when due."""
        while self.now < until:
            self.offer(camera, self.now, complexity=100.0, onset=20.0)
            job = self.take()
            if job:
                self.complete(job)
            self.now += 2
        self.skipped()


def test_nothing_is_due_without_offers() -> None:
    harness = SchedulerWithClock()
    assert harness.take() is None
    assert harness.scheduler.next_due_us(T0) is None


def test_unsupported_codecs_are_skipped() -> None:
    harness = SchedulerWithClock()
    for number, codec in enumerate(("h264", "h265", "vp9", "")):
        ref = replace(_ref(f"c{number}", 0), codec=codec)
        harness.scheduler.offer(ref, StreamPosition(1, number + 1), T0)
    assert [harness.analyse_next()[0], harness.analyse_next()[0]] == ["c0", "c1"]
    assert harness.take() is None
    assert harness.skipped() == [(0, SkipReason.CODEC)] * 2


def test_longest_waiting_camera_is_first() -> None:
    harness = SchedulerWithClock()
    for camera in ("a", "b", "c"):
        harness.offer(camera, 0)
    seen = []
    for turn in range(6):
        harness.now = turn
        seen.append(harness.analyse_next()[0])
        harness.offer(seen[-1], turn + 0.5)
    assert seen == ["a", "b", "c", "a", "b", "c"]


def test_double_weight_doubles_the_rate() -> None:
    harness = SchedulerWithClock(weight=lambda key: 2.0 if key.camera == "gate" else 1.0)
    cameras = ["gate", *(f"c{i}" for i in range(9))]
    seen = []
    for turn in range(400):
        harness.now = float(turn)
        for camera in cameras:
            harness.offer(camera, turn)
        job = harness.must_take()
        harness.complete(job)
        if job.queue is WindowQueue.LIVE:
            seen.append(job.key.camera)
    share = seen.count("gate") / seen.count("c3")
    assert 1.6 < share < 2.4


def test_new_weight_applies_from_the_next_window() -> None:
    weights = {"gate": 1.0, "yard": 1.0}
    harness = SchedulerWithClock(weight=lambda key: weights[key.camera])
    for turn, weight, first in ((0, 1.0, "yard"), (10, 3.0, "gate"), (20, 0.5, "yard")):
        weights["gate"] = weight
        harness.now = float(turn)
        harness.offer("yard", turn)
        harness.now += 1
        harness.offer("gate", turn)
        assert [harness.analyse_next()[0], harness.analyse_next()[0]][0] == first


def test_repeated_offer_is_analysed_once() -> None:
    harness = SchedulerWithClock()
    assert harness.offer("a", 0)
    assert not harness.offer("a", 0)
    harness.analyse_next()
    assert not harness.offer("a", 0)
    assert harness.take() is None
    assert harness.scheduler.counts()[_key("a")].offered == 1


def test_newest_window_is_first() -> None:
    harness = SchedulerWithClock()
    harness.offer("a", 0)
    harness.offer("a", 2)
    assert [harness.analyse_next(), harness.analyse_next()] == [("a", 2), ("a", 0)]


def test_camera_has_one_running_analysis() -> None:
    harness = SchedulerWithClock()
    harness.offer("a", 0)
    harness.offer("a", 2)
    job = harness.must_take()
    assert harness.take() is None
    harness.complete(job)
    assert harness.take() is not None


def test_quiet_camera_is_analysed_every_six_seconds() -> None:
    harness = SchedulerWithClock()
    harness.learn_quiet_scene("a", 60)
    jobs = []
    for _ in range(30):
        harness.offer("a", harness.now, complexity=100.0)
        if (job := harness.take()) is not None:
            jobs.append(harness.now)
            harness.complete(job)
        harness.now += 2
    assert {b - a for a, b in itertools.pairwise(jobs)} == {6.0}
    assert {reason for _, reason in harness.skipped()} == {SkipReason.QUIET}


def test_quiet_camera_becomes_due_without_an_offer() -> None:
    harness = SchedulerWithClock()
    harness.learn_quiet_scene("a", 60)
    harness.now = 70
    harness.offer("a", 70, complexity=100.0)
    harness.complete(harness.must_take())
    harness.now = 72
    harness.offer("a", 72, complexity=100.0)
    assert harness.take() is None
    assert harness.scheduler.next_due_us(T0 + 72 * S) == T0 + 76 * S
    harness.now = 76
    assert harness.analyse_next() == ("a", 72)


def test_camera_with_a_change_is_analysed_despite_quiet_packets() -> None:
    harness = SchedulerWithClock()
    harness.learn_quiet_scene("a", 60)
    harness.now = 66
    harness.offer("a", 66, complexity=100.0)
    harness.complete(harness.must_take(), changed=True)
    harness.now = 68
    harness.offer("a", 68, complexity=100.0)
    assert harness.analyse_next() == ("a", 68)


def offer_busy_window(harness: SchedulerWithClock, complexity: float = 110.0) -> None:
    """Let the window at 62 s of a quiet camera turn out busy."""
    harness.learn_quiet_scene("a", 60)
    harness.now = 60
    harness.offer("a", 60, complexity=100.0)
    while (job := harness.take()) is not None:
        harness.complete(job)
    harness.now = 62
    harness.offer("a", 62, complexity=100.0)
    harness.now = 64
    harness.offer("a", 64, complexity=complexity)


def test_visit_between_two_key_frames_is_analysed_if_its_packets_are_clear() -> None:
    harness = SchedulerWithClock()
    offer_busy_window(harness, complexity=500.0)
    assert [harness.analyse_next(), harness.analyse_next()] == [("a", 64), ("a", 62)]


def test_late_busy_window_is_analysed_if_motion_follows() -> None:
    harness = SchedulerWithClock()
    offer_busy_window(harness)
    assert [harness.analyse_next(found=True), harness.analyse_next()] == [("a", 64), ("a", 62)]
    assert (62, SkipReason.QUIET) not in harness.skipped()


def test_late_busy_window_is_noise_if_no_motion_follows() -> None:
    harness = SchedulerWithClock()
    offer_busy_window(harness)
    assert harness.analyse_next() == ("a", 64)
    assert harness.take() is None
    assert (62, SkipReason.QUIET) in harness.skipped()


def test_window_with_an_onset_is_always_analysed() -> None:
    harness = SchedulerWithClock()
    harness.learn_quiet_scene("a", 60)
    harness.offer("a", 60, complexity=100.0)
    while (job := harness.take()) is not None:
        harness.complete(job)
    harness.now = 62
    harness.offer("a", 62, complexity=100.0)
    harness.offer("a", 62, complexity=100.0, onset=500.0)
    harness.now = 64
    harness.offer("a", 64, complexity=500.0)
    assert [harness.analyse_next(), harness.analyse_next()] == [("a", 64), ("a", 62)]
    assert (62, SkipReason.QUIET) not in harness.skipped()


def test_rest_of_a_window_with_motion_comes_with_the_next_window() -> None:
    harness = SchedulerWithClock()
    harness.offer("a", 0)
    harness.analyse_next(found=True)
    harness.now = 2.1
    harness.offer("a", 2)
    job = harness.must_take()
    assert job.previous is not None
    assert (job.previous.start_us - T0, job.previous.end_us - T0) == (0, 2 * S)

    harness.complete(job, found=False)
    harness.now = 4.1
    harness.offer("a", 4)
    assert harness.must_take().previous is None


def test_rest_of_a_window_is_left_out_when_late() -> None:
    harness = SchedulerWithClock()
    harness.offer("a", 0)
    harness.analyse_next(found=True)
    harness.now = 3.5
    harness.offer("a", 2)
    assert harness.must_take().previous is None


def test_rest_of_a_window_is_left_out_after_a_skipped_window() -> None:
    harness = SchedulerWithClock()
    harness.offer("a", 0)
    harness.analyse_next(found=True)
    harness.offer("a", 2)
    harness.now = 4.1
    harness.offer("a", 4)
    assert harness.must_take().previous is None


def test_window_ends_at_the_start_of_the_next() -> None:
    harness = SchedulerWithClock()
    harness.offer("a", 0)
    harness.offer("a", 1)
    job = harness.must_take()
    assert job.window.end_us - job.window.start_us == 2 * S
    harness.complete(job)
    older = harness.must_take()
    assert older.window.end_us - older.window.start_us == S


def test_backlog_gets_its_share_of_the_time() -> None:
    harness = SchedulerWithClock(share=0.25)
    for start in range(1000):
        harness.offer("e", start - 2000)
    queues = []
    for turn in range(400):
        harness.now = float(turn)
        harness.offer("a", turn)
        queues += harness.analyse_until_live()
    assert 0.23 < queues.count(WindowQueue.BACKLOG) / len(queues) < 0.27


def test_overload_limits_analysis_to_key_frames_and_reduces_the_backlog_share() -> None:
    harness = SchedulerWithClock(share=0.25)
    queues = []
    assert not harness.scheduler.key_frames_only
    for turn in range(400):
        harness.now = float(turn)
        for camera in "abcd":
            harness.offer(camera, turn)
        job = harness.must_take()
        queues.append(job.queue)
        assert job.previous is None or turn < 100
        harness.complete(job, found=True)
    assert harness.scheduler.key_frames_only
    assert harness.scheduler.threshold_level == MAX_LEVEL
    assert 0.10 < queues[100:].count(WindowQueue.BACKLOG) / 300 < 0.15

    for turn in range(400, 1000):  # only one camera is left
        harness.now = float(turn)
        harness.offer("a", turn)
        harness.analyse_until_live()
    assert not harness.scheduler.key_frames_only
    assert harness.scheduler.threshold_level < MAX_LEVEL


def test_backlog_does_not_make_up_for_its_smaller_share_in_an_overload() -> None:
    shares = QueueShares()
    shares.spend(WindowQueue.LIVE, 98, 0.02)
    shares.spend(WindowQueue.BACKLOG, 3, 0.02)
    shares.spend(WindowQueue.LIVE, 2, 0.2)
    assert not shares.backlog_is_due
    shares.spend(WindowQueue.LIVE, 4, 0.2)
    assert shares.backlog_is_due


def test_late_windows_do_not_count_as_overload() -> None:
    harness = SchedulerWithClock()
    harness.now = 2000
    for start in range(0, 1900, 2):
        harness.offer("a", start)
    assert not harness.scheduler.key_frames_only
    assert harness.scheduler.threshold_level == MIN_LEVEL


def test_analysis_of_a_late_window_does_not_delay_the_next() -> None:
    harness = SchedulerWithClock()
    harness.learn_quiet_scene("a", 60)
    harness.now = 200
    harness.offer("a", 70, complexity=100.0)
    assert harness.analyse_next() == ("a", 70)
    harness.offer("a", 199, complexity=100.0)
    assert harness.analyse_next() == ("a", 199)
    harness.offer("a", 200, complexity=100.0)
    assert harness.take() is None


def test_waiting_quiet_windows_are_skipped_once_the_baseline_is_known() -> None:
    harness = SchedulerWithClock(share=1e-6)
    for turn, start in enumerate(range(0, 40, 2)):
        harness.now = float(start)
        harness.offer("a", start, complexity=900.0 if start == 2 else 100.0)
        if turn in (0, 9):
            assert harness.analyse_next() == ("a", start)
    # Window 2 stands out, and too much time passes until the second analysis to learn it as quiet.
    # Windows 10, 28 and 30 are far from any analysis.
    assert sorted(harness.drain()) == [2, 10, 28, 30, 38]
    reasons = {reason for _, reason in harness.skipped()}
    assert reasons == {SkipReason.QUIET}


def test_onsets_have_their_own_threshold() -> None:
    harness = SchedulerWithClock()
    for start in range(0, 96, 2):
        harness.now = float(start)
        harness.offer("a", start, complexity=100.0, onset=200.0)
        if start % 10 == 0:
            harness.drain()
    assert harness.take() is None
    harness.offer("a", 94, complexity=100.0, onset=300.0)
    assert harness.analyse_next() == ("a", 94)


def test_idle_queue_saves_no_time() -> None:
    harness = SchedulerWithClock(share=0.25)
    for turn in range(200):
        harness.now = float(turn)
        harness.offer("a", turn)
        assert harness.analyse_next() == ("a", turn)
    for start in range(0, 100, 2):
        harness.offer("b", start)
    assert not harness.scheduler.key_frames_only
    queues = []
    for turn in range(20):
        harness.now = 300.0 + turn
        harness.offer("c", 300 + turn)
        job = harness.must_take()
        queues.append(job.queue)
        harness.complete(job)
    assert 4 <= queues.count(WindowQueue.BACKLOG) <= 6


def test_newest_backlog_group_is_first_and_in_order() -> None:
    harness = SchedulerWithClock()
    for start in range(0, 26, 2):
        harness.offer("a", start)
    newest, *older = [harness.analyse_next()[1] for _ in range(13)]
    assert newest == 24
    assert older == [20, 22, 10, 12, 14, 16, 18, 0, 2, 4, 6, 8]


def test_excess_backlog_is_skipped_oldest_first() -> None:
    harness = SchedulerWithClock()
    harness.offer("a", 0)
    job = harness.must_take()
    harness.complete(job, cost=100_000.0)  # too slow for any backlog
    for start in range(2, 22, 2):
        harness.now = float(start)
        harness.offer("a", start)
    skipped = harness.skipped()
    assert [reason for _, reason in skipped] == [SkipReason.OVERLOAD] * (9 - MIN_BACKLOG)
    assert [start for start, _ in skipped] == [2, 4, 6, 8, 10]


def test_cheap_live_analyses_do_not_raise_the_limit_of_the_backlog() -> None:
    harness = SchedulerWithClock()
    harness.offer("a", 2)
    harness.offer("a", 0)
    while job := harness.take():
        harness.complete(job, cost=100_000.0 if job.queue is WindowQueue.BACKLOG else 0.001)
    for start in range(4, 604, 2):
        harness.now = float(start)
        harness.offer("a", start)
        harness.complete(harness.must_take(), cost=0.001)
    for start in range(604, 624, 2):
        harness.now = float(start)
        harness.offer("a", start)
    assert harness.scheduler.backlog(T0)[0] == MIN_BACKLOG


def test_window_over_an_hour_old_is_skipped() -> None:
    harness = SchedulerWithClock()
    harness.now = 3601
    harness.offer("a", 0)
    assert harness.skipped() == [(0, SkipReason.TOO_OLD)]

    harness.offer("a", 3599)
    harness.offer("a", 3601)
    harness.now = 2 * 3600
    assert harness.analyse_next() == ("a", 3601)
    assert harness.take() is None
    assert harness.skipped() == [(3599, SkipReason.TOO_OLD)]


def test_failed_window_is_skipped() -> None:
    harness = SchedulerWithClock()
    harness.offer("a", 0)
    harness.scheduler.give_up(harness.must_take(), cost_us=0, reason=SkipReason.FAILED)
    assert harness.skipped() == [(0, SkipReason.FAILED)]
    assert harness.scheduler.counts()[_key("a")].looked == 0


def test_late_window_goes_to_the_backlog() -> None:
    harness = SchedulerWithClock()
    harness.offer("a", 4)
    harness.offer("a", 0)
    harness.offer("a", 2)
    assert [harness.analyse_next()[1] for _ in range(3)] == [4, 0, 2]


def test_lost_partition_removes_its_cameras() -> None:
    harness = SchedulerWithClock()
    harness.offer("a", 0)
    harness.offer("a", 2)
    job = harness.must_take()
    harness.scheduler.drop_partition(_key("a").partition)

    harness.complete(job)
    assert harness.take() is None
    assert harness.scheduler.counts() == {}
    assert harness.scheduler.pending == 0
    assert harness.offer("a", 2)


def _analyse_due(harness: SchedulerWithClock) -> list[tuple[WindowQueue, str, float]]:
    """Analyse until nothing is due at this moment."""
    jobs = []
    while (job := harness.take()) is not None:
        harness.complete(job)
        jobs.append((job.queue, job.key.camera, (job.pending.start_us - T0) / S))
    return jobs


def test_new_windows_are_live_after_the_clock_was_reset() -> None:
    harness = SchedulerWithClock()
    harness.offer("a", 0)
    harness.analyse_next()
    harness.now = 86_400
    harness.offer("a", 86_400)
    harness.analyse_next()
    harness.offer("a", 86_402)
    for second in (10, 12, 14):
        harness.now = second
        harness.offer("a", second)
        assert (WindowQueue.LIVE, "a", second) in _analyse_due(harness)


def test_new_windows_are_live_after_a_clock_reset_and_restart() -> None:
    harness = SchedulerWithClock()
    harness.now = 10
    harness.offer("a", 86_400)  # offered while the clock was a day ahead
    harness.offer("a", 10)
    assert _analyse_due(harness) == [
        (WindowQueue.LIVE, "a", 10),
        (WindowQueue.BACKLOG, "a", 86_400),
    ]


def test_clock_reset_delays_no_camera() -> None:
    harness = SchedulerWithClock()
    harness.now = 86_400
    harness.learn_quiet_scene("quiet", until=86_420)
    for second in (86_420, 86_422):
        harness.offer("behind", second)
    _analyse_due(harness)
    harness.now = 100
    harness.offer("quiet", 100, complexity=100.0)
    harness.now = 106
    assert [camera for _, camera, _ in _analyse_due(harness)] == ["quiet"]

    # No queue may treat a camera as analysed "tomorrow".
    for second in (106, 108, 110):
        harness.offer("behind", second)
        harness.offer("new", second)
    first_four = [harness.analyse_next()[0] for _ in range(4)]
    assert sorted(first_four) == ["behind", "behind", "new", "new"]


def test_onset_makes_a_quiet_camera_due() -> None:
    harness = SchedulerWithClock()
    harness.learn_quiet_scene("a", 60)
    harness.now = 66
    harness.offer("a", 66, complexity=100.0)
    harness.complete(harness.must_take())
    harness.now = 68
    harness.offer("a", 68, complexity=100.0)
    assert harness.take() is None
    harness.now = 68.5
    assert not harness.offer("a", 68, complexity=100.0, onset=500.0)
    assert harness.analyse_next() == ("a", 68)


def test_onset_of_an_old_window_has_no_effect() -> None:
    harness = SchedulerWithClock()
    harness.learn_quiet_scene("a", 60)
    harness.now = 66
    harness.offer("a", 66, complexity=100.0)
    assert not harness.offer("a", 58, complexity=100.0, onset=500.0)
    assert harness.analyse_next() == ("a", 66)
    assert harness.take() is None


def test_window_with_an_onset_is_due_at_once() -> None:
    harness = SchedulerWithClock()
    harness.learn_quiet_scene("a", 66)
    harness.now = 72
    harness.offer("a", 72, complexity=100.0, onset=20.0)
    assert harness.analyse_next() == ("a", 72)
    harness.now = 74
    harness.offer("a", 74, complexity=100.0, onset=20.0)
    assert harness.take() is None
    harness.now = 76
    assert harness.offer("a", 76, complexity=100.0, onset=500.0)
    assert harness.analyse_next() == ("a", 76)


@pytest.mark.parametrize(("found", "first"), [(False, "a"), (True, "waiting")])
def test_onset_goes_first_in_a_changed_scene_without_objects(found: bool, first: str) -> None:
    harness = SchedulerWithClock()
    for harness.now in range(0, 60, 2):
        harness.offer("a", harness.now, complexity=100.0, onset=20.0)
        harness.complete(harness.must_take(), changed=True, found=found and harness.now == 58)
        if harness.now in (54, 56):
            harness.offer("waiting", harness.now, complexity=100.0)
            harness.complete(harness.must_take(), found=True)
    harness.now = 60
    harness.offer("waiting", 60, complexity=100.0)
    harness.offer("a", 60, complexity=100.0, onset=500.0)
    harness.complete(job := harness.must_take())
    assert job.key.camera == first


def test_second_offer_is_enough_if_the_first_was_lost() -> None:
    harness = SchedulerWithClock()
    assert harness.offer("a", 0, complexity=100.0, onset=500.0)
    assert harness.analyse_next() == ("a", 0)


@pytest.mark.parametrize(("onset", "has_onset"), [(20.0, False), (500.0, True)])
def test_camera_without_any_analysis_has_onsets_by_its_first_windows(onset, has_onset) -> None:
    scheduler = Scheduler(SchedulerOptions(workers=1))
    for n, each in enumerate([20.0] * 10 + [onset]):
        scheduler.offer(_ref("a", 2 * n, 100.0, each), StreamPosition(1, n), T0 + 2 * n * S)
    assert scheduler.take(T0 + 20 * S).pending.has_onset is has_onset


def test_usual_onset_has_no_effect() -> None:
    harness = SchedulerWithClock()
    harness.learn_quiet_scene("a", 60)
    harness.now = 66
    harness.offer("a", 66, complexity=100.0)
    harness.complete(harness.must_take())
    harness.now = 68
    harness.offer("a", 68, complexity=50.0)
    harness.offer("a", 68, complexity=50.0, onset=20.0)
    assert harness.take() is None


def busy_and_due_quiet_camera(late: float) -> SchedulerWithClock:
    """A busy camera, analysed 4 s ago, and a quiet one, analysed `late` seconds ago."""
    harness = SchedulerWithClock()
    harness.learn_quiet_scene("news", 30)
    harness.learn_quiet_scene("quiet", 60)
    harness.now = 66
    harness.offer("quiet", 66, complexity=100.0)
    harness.complete(harness.must_take())
    harness.now = 68
    harness.offer("quiet", 68, complexity=100.0)
    harness.now = 66 + late - 4
    harness.offer("busy", harness.now)
    assert harness.analyse_next(found=True)[0] == "busy"
    harness.now = 66 + late
    harness.offer("busy", harness.now)
    return harness


def test_busy_camera_goes_before_a_quiet_one() -> None:
    harness = busy_and_due_quiet_camera(8.25)
    assert [harness.analyse_next()[0], harness.analyse_next()[0]] == ["busy", "quiet"]


def test_quiet_camera_goes_first_after_a_long_wait() -> None:
    harness = busy_and_due_quiet_camera(8.5)
    assert [harness.analyse_next()[0], harness.analyse_next()[0]] == ["quiet", "busy"]


def test_camera_with_an_onset_is_first() -> None:
    harness = busy_and_due_quiet_camera(8.5)
    harness.now -= 3
    harness.offer("news", harness.now, complexity=100.0)
    assert harness.analyse_next()[0] == "news"
    harness.now += 3
    harness.offer("news", harness.now, complexity=100.0)
    harness.offer("news", harness.now, complexity=100.0, onset=500.0)
    assert [harness.analyse_next()[0] for _ in range(3)] == ["news", "quiet", "busy"]


def test_active_camera_with_an_onset_is_first() -> None:
    harness = busy_and_due_quiet_camera(8.5)
    harness.now -= 3
    harness.offer("news", harness.now, complexity=100.0)
    assert harness.analyse_next(found=True)[0] == "news"
    harness.now += 3
    harness.offer("news", harness.now, complexity=100.0)  # busy, as the last analysis found motion
    assert harness.analyse_next()[0] == "quiet"
    harness.offer("news", harness.now, complexity=100.0, onset=500.0)
    assert [harness.analyse_next()[0] for _ in range(2)] == ["news", "busy"]


@pytest.mark.parametrize("shows_objects", [False, True])
def test_onset_is_first_under_load_unless_the_camera_shows_objects(shows_objects: bool) -> None:
    teacher = SchedulerWithClock()
    teacher.learn_quiet_scene("any", 60)
    quiet = [f"quiet-{number}" for number in range(40)]
    known = {
        _key(camera): teacher.scheduler.baselines()[_key("any")] for camera in [*quiet, "news"]
    }
    harness = SchedulerWithClock(learnt=known)
    looked: list[str] = []
    while looked[-9:-8] != ["news"] or harness.now < 60:
        for camera in known:
            harness.offer(camera.camera, harness.now, complexity=100.0)
        looked.append(harness.analyse_next()[0])
        harness.now += 0.5  # each of 41 cameras waits 20 s
    harness.offer("news", harness.now, complexity=100.0)
    harness.offer("news", harness.now, complexity=100.0, onset=500.0)
    assert harness.analyse_next(found=shows_objects)[0] == "news"
    for _ in range(8):
        harness.analyse_next()
        harness.now += 0.5
    harness.offer("news", harness.now, complexity=100.0)
    harness.offer("news", harness.now, complexity=100.0, onset=500.0)
    assert (harness.analyse_next()[0] == "news") is not shows_objects


def test_waiting_quiet_cameras_raise_the_level_before_busy_windows_are_missed() -> None:
    teacher = SchedulerWithClock()
    teacher.learn_quiet_scene("any", 60)
    usual = teacher.scheduler.baselines()[_key("any")]

    def after_a_minute(cameras: int) -> tuple[float, bool, int]:
        names = [f"quiet-{number}" for number in range(cameras)]
        harness = SchedulerWithClock(learnt={_key(name): usual for name in names})
        busy_windows = 0
        for tick in range(240):  # four analyses a second
            harness.now = tick / 4
            for name in names[tick % 8 :: 8]:
                harness.offer(name, harness.now, complexity=100.0)
            if tick % 8 == 0:
                harness.offer("busy", harness.now)
            if job := harness.take():
                harness.complete(job, found=job.key.camera == "busy")
                is_busy = job.key.camera == "busy" and job.queue is WindowQueue.LIVE
                busy_windows += is_busy and harness.now >= 20  # at first all are due at once
        return harness.scheduler.threshold_level, harness.scheduler.key_frames_only, busy_windows

    assert after_a_minute(8) == (0.85, False, 20)
    assert after_a_minute(25) == (pytest.approx(0.99, abs=0.02), False, 20)
    assert after_a_minute(29) == (pytest.approx(0.99), True, 20)


def test_replaced_window_stays_in_the_backlog_if_motion_is_found() -> None:
    harness = SchedulerWithClock()
    harness.learn_quiet_scene("a", 66)
    harness.now = 66
    harness.offer("a", 66, complexity=500.0)
    job = harness.must_take()
    harness.now = 68
    harness.offer("a", 68, complexity=100.0)
    harness.now = 70
    harness.offer("a", 70, complexity=500.0)
    harness.complete(job, found=True)
    assert 68 in harness.drain()


def test_backlog_of_a_new_camera_has_only_outstanding_windows() -> None:
    harness = SchedulerWithClock()
    for start in range(0, 60, 2):
        harness.now = start
        harness.offer("a", start, complexity=500.0 if start == 40 else 100.0)
    harness.now = 60
    newest, *caught_up = harness.drain()
    assert newest == 58
    assert {38, 40} <= set(caught_up)
    # The first four have nothing to be compared with; of the others two in five are checked.
    assert caught_up == [40, 38, 0, 2, 4, 6, 50, 46, 30, 36, 20, 26, 12, 18]


def test_backlog_of_a_busy_camera_has_all_windows() -> None:
    harness = SchedulerWithClock()
    harness.offer("street", 0, complexity=100)
    harness.complete(harness.must_take(), found=True)
    after = SchedulerWithClock(learnt=harness.scheduler.baselines())
    new = SchedulerWithClock()
    for one in (after, new):
        one.now = 60.0
        for start in range(2, 60, 2):
            one.offer("street", start, complexity=100)
    assert len(after.drain()) == 29
    assert new.drain() == [58, 50, 40, 46, 30, 36, 20, 26, 10, 16, 2, 4, 6, 8]


def test_baselines_outlive_the_lease_of_their_partition() -> None:
    harness = SchedulerWithClock(
        learnt={_key("away"): ActivityBaseline(levels=(1.0,)), _key("street"): ActivityBaseline()}
    )
    assert harness.scheduler.baselines().keys() == {_key("away"), _key("street")}
    harness.offer("street", 0, complexity=100)
    harness.complete(harness.must_take(), found=True)
    harness.scheduler.drop_partition(_key("street").partition)
    known = harness.scheduler.baselines()
    assert known == {
        _key("away"): ActivityBaseline(levels=(1.0,)),
        _key("street"): ActivityBaseline(active=True),
    }
    harness.offer("street", 2, complexity=100)
    assert harness.scheduler.baselines() == known


def test_usual_windows_of_a_known_quiet_camera_are_skipped() -> None:
    known = {_key("yard"): ActivityBaseline(levels=(4.5, 4.6, 4.7, 4.8, 4.9))}
    harness = SchedulerWithClock(learnt=known)
    harness.now = 60.0
    for start in range(2, 60, 2):
        harness.offer("yard", start, complexity=500 if start == 30 else 90)
    assert harness.drain() == [58, 50, 40, 46, 30, 36, 20, 26, 28, 10, 16, 2, 8]


def test_sample_of_quiet_windows_is_audited() -> None:
    def audited(every: int) -> tuple[int, int]:
        harness = SchedulerWithClock(
            learnt={_key("yard"): ActivityBaseline(levels=(4.5,) * 8)}, audit_every=every
        )
        jobs = []
        for start in range(0, 4000, 2):
            harness.now = float(start)
            harness.offer("yard", start, complexity=90)
            while (job := harness.take()) is not None:
                jobs.append(job.pending.audit)
                assert job.pending.audit == (job.queue is WindowQueue.BACKLOG)
                harness.complete(job)
        counts = harness.scheduler.counts()[_key("yard")]
        return sum(jobs), counts.skipped.get(SkipReason.QUIET, 0)

    assert audited(1)[1] == 0
    some, quiet = audited(10)
    assert 0.05 < some / (some + quiet) < 0.15
    assert audited(1 << 40)[0] == 0


def _level_after_audits(harness: SchedulerWithClock, *, moved: bool) -> float:
    """The level after 400 s of a quiet camera with an audit of each window."""
    for start in range(0, 400, 2):
        harness.now = float(start)
        harness.offer("yard", start, complexity=90)
        while (job := harness.take()) is not None:
            harness.scheduler.complete(job, cost_us=50_000, changed=False, found=False, moved=moved)
    return harness.scheduler.threshold_level


def test_audits_with_motion_lower_the_level() -> None:
    def harness() -> SchedulerWithClock:
        return SchedulerWithClock(
            learnt={_key("yard"): ActivityBaseline(levels=(4.5,) * 8)}, audit_every=1
        )

    assert _level_after_audits(harness(), moved=False) == MIN_LEVEL
    assert _level_after_audits(harness(), moved=True) < MIN_LEVEL


def test_overload_does_not_change_the_miss_rate_level() -> None:
    harness = SchedulerWithClock(
        learnt={_key("yard"): ActivityBaseline(levels=(4.5,) * 8)}, audit_every=1
    )
    for start in range(0, 120, 2):  # busy windows without analysis
        harness.now = float(start)
        harness.offer("street", start)
    level_under_load = harness.scheduler.threshold_level
    assert level_under_load > MIN_LEVEL
    assert _level_after_audits(harness, moved=True) == level_under_load


def _known(camera: str) -> SchedulerWithClock:
    return SchedulerWithClock(
        learnt={_key(camera): ActivityBaseline(levels=(4.5, 4.6, 4.7, 4.8, 4.9))}
    )


def test_late_quiet_windows_are_skipped() -> None:
    harness = _known("yard")
    harness.now = 100.0
    harness.offer("yard", 98, complexity=90)
    harness.drain()
    # The complexity of a window describes the packets before it.
    for start in range(10, 60, 2):
        harness.offer("yard", start, complexity=500 if start == 30 else 90)
    assert harness.drain() == [50, 56, 58, 40, 46, 30, 36, 20, 26, 28, 10, 16]
    skipped = harness.skipped()
    assert {reason for _, reason in skipped} == {SkipReason.QUIET}
    assert len(skipped) == 13


def test_late_windows_end_at_the_start_of_the_next_in_any_order() -> None:
    harness = SchedulerWithClock()
    harness.now = 100.0
    harness.offer("yard", 99)
    harness.drain()
    for start in (10.0, 11.5, 12.5, 9.0):
        harness.offer("yard", start)
    jobs = []
    while (job := harness.take()) is not None:
        harness.complete(job)
        jobs.append(((job.pending.start_us - T0) / S, (job.pending.end_us - T0) / S))
    assert sorted(jobs) == [(9.0, 10.0), (10.0, 11.5), (11.5, 12.5), (12.5, 14.5)]


def test_late_windows_are_not_learnt() -> None:
    harness = _known("yard")
    harness.now = 100.0
    harness.offer("yard", 98, complexity=90)
    harness.drain()
    for start in range(10, 40, 2):
        harness.offer("yard", start, complexity=95)
    harness.now = 106.0
    harness.offer("yard", 106, complexity=90)
    harness.drain()
    levels = harness.scheduler.baselines()[_key("yard")].levels
    assert math.log(90) in levels
    assert math.log(95) not in levels


def test_paused_backlog_is_not_analysed() -> None:
    harness = SchedulerWithClock()
    partition = _key("yard").partition
    harness.now = 100.0
    harness.offer("yard", 96)
    harness.offer("yard", 98)
    harness.offer("gate", 98)
    harness.scheduler.pause_backlog(partition, StreamPosition(1, 0))
    assert sorted(harness.drain()) == [98, 98]
    for start in (10, 20, 30):
        harness.offer("yard", start)
    assert harness.drain() == []
    harness.scheduler.resume_backlog(partition)
    assert harness.drain() == [96, 30, 20, 10]


@pytest.mark.parametrize("live", [[], [100]], ids=["offline", "late live window"])
def test_backlog_that_is_read_before_a_live_window_goes_newest_first(live: list[int]) -> None:
    harness = SchedulerWithClock()
    partition = _key("yard").partition
    harness.now = 100.0
    harness.scheduler.pause_backlog(partition, StreamPosition(1, 3))
    for start in (10, 20, 30):
        harness.offer("yard", start)
        assert harness.drain() == []
    for start in live:
        harness.offer("yard", start)
    assert harness.drain() == live
    harness.scheduler.resume_backlog(partition)
    assert harness.drain() == [30, 20, 10]


def test_new_lease_starts_the_backlog_again() -> None:
    harness = SchedulerWithClock()
    harness.now = 100.0
    harness.offer("yard", 98)
    harness.scheduler.pause_backlog(_key("yard").partition, StreamPosition(1, 9))
    harness.scheduler.drop_partition(_key("yard").partition)
    harness.offer("yard", 98)
    harness.offer("yard", 20)
    assert harness.drain() == [98, 20]


def test_backlog_grows_without_analysis_and_ends_with_it() -> None:
    harness = SchedulerWithClock()
    assert harness.scheduler.backlog(T0) == (0, 0)
    harness.learn_quiet_scene("a", 120)
    for start in range(120, 130, 2):
        harness.now = start
        harness.offer("a", start, complexity=1000.0)
    windows, age_us = harness.scheduler.backlog(T0 + 130 * S)
    assert windows >= 4
    assert 10 * S <= age_us <= 12 * S
    harness.drain()
    assert harness.scheduler.backlog(T0 + 130 * S) == (0, 0)
