"""Decides which window is analysed next. Pure and deterministic: callers pass the time in.

The newest window of a camera waits in `live_queue.py`, older ones in `backlog.py`.
While both have work, the backlog gets a fixed share of the time. An empty queue lends its share.
Unchecked windows (`unchecked_windows.py`) get what the backlog leaves of its share, but under
overload only idle time. The step of effort (`effort_ladder.py`) decides whether quiet windows are
due, and whether an analysed window is continued (`follow_ups.py`). Cameras in which a visit is
likely get more than their step (`promising_checks.py`).

    offered ──▶ newest ──take──▶ in flight ──complete──▶ analysed
                  │ replaced by a newer one   └─give_up──▶ skipped (unreadable, failed)
                  ├──▶ skipped (quiet, camera)
                  ├──▶ unchecked ──take──▶ in flight; or skipped (quiet) by an analysis near it
                  └──▶ backlog ──take──▶ in flight
                          └──▶ skipped (overload: beyond the backlog's share; too old)

For each camera, analysed + skipped + pending = offered at any time. A camera has at most one
analysis running.
"""

from collections import Counter
from collections.abc import Mapping
from dataclasses import replace
from types import MappingProxyType

from kilocam.analysis.scheduling.activity_threshold import MAX_LEVEL
from kilocam.analysis.scheduling.backlog import MAX_WINDOW_GAP_US, Backlog
from kilocam.analysis.scheduling.camera_state import CameraQueueState, LiveQueueState
from kilocam.analysis.scheduling.effort_ladder import HIGH_LOAD, EffortLadder
from kilocam.analysis.scheduling.follow_ups import FollowUps
from kilocam.analysis.scheduling.live_queue import LiveQueue
from kilocam.analysis.scheduling.load_control import LoadControl
from kilocam.analysis.scheduling.options import SchedulerOptions
from kilocam.analysis.scheduling.promising_checks import PromisingChecks
from kilocam.analysis.scheduling.queue_shares import QueueShares
from kilocam.analysis.scheduling.types import (
    ActivityBaseline,
    PendingWindow,
    ScheduledWindow,
    WindowCounts,
    WindowQueue,
)
from kilocam.analysis.scheduling.unchecked_windows import UNCHECKED_AFTER_US
from kilocam.analysis.scheduling.window_counters import WindowCounters
from kilocam.cameras.types.analysis_effort import Effort
from kilocam.cameras.types.device_reports import DetectionDuty
from kilocam.core import CameraKey, GopRef
from kilocam.core.bus import StreamPosition
from kilocam.events.kinds.analysis_results import SkippedWindow, SkipReason
from kilocam.recording.types.late_footage import available_since_us
from kilocam.recording.types.sub_streams import window_stream

WINDOW_US = 2_000_000
CLOCK_STEP_US = 10_000_000
"""A larger step means that the clock was set back: a window starts later than now, or the time is
earlier than before."""
LIVE_AGE_US = 10_000_000
"""A window that was older than this when its successor was offered was never due live."""


class Scheduler:
    """Holds the offered windows of all cameras in the leased partitions."""

    def __init__(
        self,
        options: SchedulerOptions,
        learnt: Mapping[CameraKey, ActivityBaseline] = MappingProxyType({}),
    ) -> None:
        self._options = options
        self._baselines = dict(learnt)
        self._cameras: dict[CameraKey, CameraQueueState] = {}
        self._live_queue = LiveQueue(options.quiet_interval_us, options.weight)
        self._follow_ups = FollowUps()
        self._ladder = EffortLadder(options.effort, options.workers)
        self._shares = QueueShares()
        self._load_control = LoadControl()
        self._promising = PromisingChecks(options, self._cameras.values(), self._load_control)
        self._counters = WindowCounters()
        self._backlog = Backlog(options, self._cameras, self._counters, self._load_control)
        self._latest_us = 0

    @property
    def cameras(self) -> int:
        """Number of cameras with windows under the current leases."""
        return len(self._cameras)

    @property
    def pending(self) -> int:
        """Number of windows that are neither analysed nor skipped."""
        return self._counters.totals.get("pending", 0)

    @property
    def in_memory(self) -> int:
        """Pending windows, and skipped ones that are not drained yet."""
        return self.pending + len(self._counters.skipped)

    @property
    def gate_level(self) -> float:
        """Share of quiet windows below the activity thresholds (`load_control.py`)."""
        return self._load_control.level

    @property
    def miss_rate(self) -> tuple[float, float]:
        """Bounds of the share of windows with motion that were skipped as quiet."""
        return self._load_control.miss_rate_control.miss_rate

    @property
    def key_frames_only(self) -> bool:
        """Whether only key frames are analysed, because time is short."""
        return self._load_control.key_frames_only

    @property
    def effort(self) -> Effort:
        """The present step."""
        return Effort.MINIMAL if self.key_frames_only else self._ladder.step

    @property
    def totals(self) -> "Counter[str]":
        """Counts over all cameras: `offered`, `looked` (analysed), `pending`, `skipped_...`."""
        return Counter(self._counters.totals)

    def backlog(self, now_us: int) -> tuple[int, int]:
        """Number of windows that wait behind a newer one of their camera, and the oldest's age."""
        cameras = self._cameras.values()
        waiting = [camera.backlog for camera in cameras if camera.backlog]
        waiting += [camera.unchecked for camera in cameras if camera.unchecked]
        oldest_us = min((each[0].start_us for each in waiting), default=now_us)
        return sum(map(len, waiting)), max(0, now_us - oldest_us)

    def counts(self) -> dict[CameraKey, WindowCounts]:
        """Window counts of each camera."""
        return {key: camera.counts for key, camera in self._cameras.items()}

    def left_to_cameras(self) -> frozenset[CameraKey]:
        """The cameras whose own detector answers for their newest window."""
        newest = ((key, camera.last_offered) for key, camera in self._cameras.items())
        return frozenset(key for key, each in newest if each and each.left_to_camera)

    def baselines(self) -> dict[CameraKey, ActivityBaseline]:
        """Activity baselines for a later scheduler.

        They include cameras without windows so far, and cameras whose lease has ended.
        """
        met = {camera.baseline_key: camera.baseline() for camera in self._cameras.values()}
        return {**self._baselines, **met}

    def record_load(self, load: float, monotonic_us: int) -> None:
        """Record the share of the workers' time that live analysis took since the last call."""
        self._ladder.record_load(load, monotonic_us, may_climb=not self.key_frames_only)
        self._load_control.record_period(had_idle_time=load < HIGH_LOAD)
        self._promising.record_load(load, self._latest_us)

    def drain_skipped(self) -> list[SkippedWindow]:
        """Return and remove the windows skipped since the last call."""
        return self._counters.drain_skipped()

    def offer(
        self, ref: GopRef, position: StreamPosition, now_us: int, partition: int | None = None
    ) -> bool:
        """Add a window; False if it is known, and then only its onset is checked.

        `partition` is the leased one, which may be a subpartition; without it, the camera's.
        """
        self._note_time(now_us)
        key = CameraKey(ref.tenant, ref.camera)
        camera = self._cameras.get(key)
        if camera is None:
            leased = key.partition if partition is None else partition
            camera = self._cameras[key] = self._add_camera(key, leased, now_us)
            self._ladder.record_cameras(len(self._cameras))
        if camera.knows(ref.start_us):
            self._check_onset(camera, ref)
            return False
        late, (codec, of_sub_stream) = _is_late(camera, ref.start_us, now_us), window_stream(ref)
        if of_sub_stream != camera.of_sub_stream:
            if late:
                ref = replace(ref, complexity=0.0)  # unknown: the thresholds are not for it
            else:
                self._switch_stream(camera)
        level, threshold = self.gate_level, camera.threshold
        # Late windows do not lie between two analyses, so they are not learnt as quiet.
        busy = (threshold.exceeds if late else threshold.observe)(ref.complexity, level)
        # A trained threshold gives the same answer for both.
        stands_out = (
            busy if threshold.is_trained else threshold.exceeds_first_windows(ref.complexity, level)
        )
        end_us = ref.start_us + WINDOW_US
        pending = PendingWindow(
            ref.start_us, ref.gop_us, position, busy, stands_out, end_us, (ref.complexity,)
        )
        pending.of_sub_stream, pending.stored_us = of_sub_stream, available_since_us(ref)
        self._assign_duty(key, pending)
        self._counters.record_offered(camera, pending)
        if codec not in self._options.codecs:
            self._counters.record_skipped(camera, pending, SkipReason.CODEC)
        elif now_us - pending.stored_us > self._options.max_age_us:
            self._counters.record_skipped(camera, pending, SkipReason.TOO_OLD)
        elif late and pending.left_to_camera:
            self._counters.record_skipped(camera, pending, SkipReason.CAMERA)
        elif late:
            self._backlog.add_late(camera, pending)
            self._enqueue(camera)
        else:
            self._add_live(camera, pending, now_us)
            self._enqueue(camera)
            self._check_onset(camera, ref)
        return True

    def recheck_duty(self, key: CameraKey) -> None:
        """Call this when a camera's own detections change; its newest window may become urgent."""
        camera = self._cameras.get(key)
        if camera is not None and camera.newest is not None and camera.newest.left_to_camera:
            self._assign_duty(key, camera.newest)
            self._enqueue(camera)

    def take(self, now_us: int, *, is_catching_up: bool = False) -> ScheduledWindow | None:
        """Return the next window to analyse, or None while none is due.

        Its camera is blocked until `complete` or `give_up`. Amortised O(log cameras).
        `is_catching_up`: the backlog has all workers but one. A camera that prefers fresh windows
        then borrows no more time, because new windows would become stale behind its old ones.
        """
        self._note_time(now_us)
        live = self._next_live_camera(now_us)
        backlog = self._backlog.next_camera(now_us)
        self._load_control.record_quiet_delay(self._live_queue.quiet_delay_us(now_us), now_us)
        if backlog is None and (live is None or not self.key_frames_only):
            backlog = self._backlog.next_unchecked_camera(now_us)
        if live is None and (backlog is None or (is_catching_up and backlog.prefers_fresh)):
            return None
        if backlog is None or (live is not None and not self._shares.backlog_is_due):
            assert live is not None
            job = (self._take_live if live.newest else self._take_follow_up)(live, now_us)
            if backlog is None:
                self._shares.even_out(WindowQueue.LIVE)
            return job
        if backlog.queue_state is LiveQueueState.DUE and not backlog.prefers_fresh:
            # An old window would block its check, so the check takes this turn of the backlog.
            cost_us = self._backlog.costs_us[WindowQueue.LIVE]
            self._shares.spend(WindowQueue.BACKLOG, cost_us, self._share)
            return self._take_live(backlog, now_us)
        return self._take_backlog(backlog, now_us, other_is_empty=live is None)

    def next_due_us(self, now_us: int) -> int | None:
        """Time at which `take` may return a window without a further offer; None: never."""
        if (
            self._promising.choose(self._live_queue.next_camera(now_us), now_us) is not None
            or self._backlog.next_camera(now_us) is not None
            or self._backlog.next_unchecked_camera(now_us) is not None
        ):
            return now_us
        due_us = self._live_queue.next_due_us(), self.next_follow_up_us()
        return min((each for each in due_us if each is not None), default=None)

    def next_follow_up_us(self) -> int | None:
        """Time at which the next follow-up is due; None: none is planned."""
        return self._follow_ups.next_due_us()

    def complete(
        self,
        job: ScheduledWindow,
        *,
        cost_us: int,
        changed: bool,
        found: bool,
        moved: bool = False,
        prefers_fresh: bool = False,
        pixel_count: int = 0,
    ) -> None:
        """Record an analysis whose result is stored.

        Args:
            job: window from `take`.
            cost_us: worker time it took.
            changed: the picture differs from the background, so the next windows are worth an
                analysis.
            found: a moving object was found, so the rest of the window is worth one, too.
            moved: an audited window showed motion.
            prefers_fresh: the camera has large pictures or a sub stream (`live_queue.py`).
            pixel_count: of its pictures, if they are large.
        """
        camera = self._finish_analysis(job, cost_us)
        if camera is None:
            return
        if job.queue is not WindowQueue.BACKLOG:
            self._plan_rest(camera, job, changed=changed, found=found)
            is_check = job.queue is WindowQueue.LIVE and not (camera.active or changed or found)
            self._promising.record_analysis(camera, cost_us, is_check=is_check)
            camera.object_us = job.pending.start_us if found else camera.object_us
        if job.queue is WindowQueue.FOLLOW_UP:
            camera.active |= changed or found
            self._enqueue(camera)
            return
        self._counters.record_analysed(camera, job.pending)
        self._load_control.record_analysed(audit=job.pending.audit, found=found, moved=moved)
        if job.queue is WindowQueue.LIVE:
            if found and not camera.active and camera.checked_us and self._options.is_adaptive:
                camera.reliability.record_object(was_announced=job.pending.busy)
            camera.active, camera.shows_objects = changed or found, found
            camera.prefers_fresh = prefers_fresh and self._options.is_adaptive
            camera.pixel_count = pixel_count
            self._backlog.skip_noise(camera, job.pending)
            was_trained = camera.threshold.is_trained
            camera.threshold.analysis_finished(quiet=not camera.active)
            camera.onset_threshold.analysis_finished(quiet=not found)
            if camera.threshold.is_trained and not was_trained:
                self._backlog.recheck(camera)
            camera.checked_us = job.pending.start_us
        if camera.unchecked:
            # With more windows to check than time allows, the oldest may never have their turn.
            self._backlog.drop_old(camera, camera.unchecked, self._latest_us)
            self._backlog.settle_unchecked(
                camera, job, None if changed or found else SkipReason.QUIET
            )
        self._enqueue(camera)

    def give_up(self, job: ScheduledWindow, *, cost_us: int, reason: SkipReason) -> None:
        """Record an analysis that failed finally."""
        camera = self._finish_analysis(job, cost_us)
        if camera is None:
            return
        if job.queue is not WindowQueue.FOLLOW_UP:
            self._counters.record_skipped(camera, job.pending, reason)
            self._backlog.settle_unchecked(camera, job, reason)
        self._enqueue(camera)

    def pause_backlog(self, partition: int, end: StreamPosition) -> None:
        """Wait with the backlog of a partition until all of it is read, up to `end`."""
        self._backlog.pause(partition, end)

    def resume_backlog(self, partition: int) -> None:
        """Start the backlog of a partition."""
        for camera in self._backlog.resume(partition):
            self._enqueue(camera)

    def drop_partition(self, partition: int) -> None:
        """Remove a partition whose lease has ended, with its cameras and pending windows."""
        for camera in self._backlog.drop_partition(partition):
            del self._cameras[camera.key]
            self._live_queue.remove(camera)
            camera.newest, camera.follow_up_us = None, 0
            self._counters.remove_camera(camera)
            self._baselines[camera.baseline_key] = camera.baseline()
        self._ladder.record_cameras(len(self._cameras))

    def check_invariants(self) -> None:
        """For tests: check that every window is counted once and stored in exactly one place."""
        for camera in self._cameras.values():
            pending_starts = [p.start_us for p in camera.backlog]
            assert pending_starts == sorted(pending_starts)
            pending_starts += [p.start_us for p in (*camera.unchecked, camera.newest) if p]
            if (job := camera.in_flight) and job.queue is not WindowQueue.FOLLOW_UP:
                pending_starts.append(job.pending.start_us)
            starts = set(pending_starts)
            assert starts == camera.unsettled
            assert len(starts) == len(pending_starts) == camera.counts.pending
            starts.update(camera.settled)
            assert len(starts) == len(pending_starts) + len(camera.settled)
        self._counters.check_totals(self._cameras.values())

    def _add_camera(self, key: CameraKey, partition: int, now_us: int) -> CameraQueueState:
        known = self._baselines.get(key, ActivityBaseline())
        camera = CameraQueueState(
            key=key,
            partition=partition,
            last_look_us=now_us - self._options.quiet_interval_us,
            active=known.active,
        )
        camera.restore(known)
        return camera

    def _switch_stream(self, camera: CameraQueueState) -> None:
        self._baselines[camera.baseline_key] = camera.baseline()
        camera.of_sub_stream = not camera.of_sub_stream
        known = self._baselines.get(camera.baseline_key, ActivityBaseline())
        camera.restore(known)
        if camera.last_offered is None:
            camera.active = known.active

    def _assign_duty(self, key: CameraKey, pending: PendingWindow) -> None:
        duty = self._options.duty(key, pending.start_us)
        pending.left_to_camera = duty is DetectionDuty.CAMERA
        if duty is DetectionDuty.TRIGGERED:
            pending.busy = pending.stands_out = pending.is_triggered = True

    def _note_time(self, now_us: int) -> None:
        """After the clock was set back, make all cameras wait from the new time on."""
        if now_us < self._latest_us - CLOCK_STEP_US:
            self._backlog.clear_queue(now_us)
            for camera in self._cameras.values():
                camera.last_look_us, camera.follow_up_us = min(camera.last_look_us, now_us), 0
                if camera.newest is not None:
                    camera.newest.offered_us = min(camera.newest.offered_us, now_us)
                self._live_queue.remove(camera)
                self._enqueue(camera)
            self._latest_us = now_us
        elif now_us > self._latest_us:
            self._latest_us = now_us

    def _add_live(self, camera: CameraQueueState, pending: PendingWindow, now_us: int) -> None:
        newest = camera.newest
        last = camera.last_offered
        if last is not None and pending.start_us < last.start_us:
            last = None  # The clock was set back, so new windows start earlier.
        if last is not None:
            last.end_us = min(last.end_us, pending.start_us)
        camera.previous_busy = last is not None and last.busy and not last.left_to_camera
        camera.newest = camera.last_offered = pending
        pending.offered_us = now_us
        pending.is_due = self.effort.reaches(Effort.HIGH) and not pending.left_to_camera
        if newest is None:
            return
        if newest.left_to_camera:
            self._counters.record_skipped(camera, newest, SkipReason.CAMERA)
            return
        was_live = now_us - newest.start_us <= LIVE_AGE_US
        if was_live and (newest.busy or camera.active):
            self._load_control.record_busy(missed=True)
        # The complexity that comes with a window is about the packets before it.
        newest.complexity += pending.complexity
        # While an analysis is not stored, `camera.active` may be out of date.
        checked_for_us = UNCHECKED_AFTER_US + max(0, camera.reliability.extra_wait_us)
        newest.unchecked = (
            camera.in_flight is not None
            or not 0 <= newest.start_us - camera.checked_us < checked_for_us
        )
        if newest.is_due and was_live and self.effort.reaches(Effort.HIGH):
            self._backlog.add(camera, newest)
        elif newest.stands_out or pending.stands_out or camera.active:
            newest.awaits_baseline = not (camera.threshold.is_trained or camera.active)
            newest.may_be_noise = not (newest.stands_out or camera.active)
            self._backlog.add(camera, newest)
        else:
            self._backlog.skip_quiet(camera, newest)

    def _check_onset(self, camera: CameraQueueState, ref: GopRef) -> None:
        """Make the newest window urgent if activity begins with its first frames."""
        last = camera.last_offered
        if not ref.onset or last is None or last.start_us != ref.start_us:
            return
        threshold = camera.onset_threshold
        stands_out = (
            threshold.observe(ref.onset, MAX_LEVEL)
            and threshold.can_compare
            and threshold.exceeds_first_windows(ref.onset, MAX_LEVEL)
        )
        if stands_out and camera.newest is last:
            last.busy = last.stands_out = True
            last.has_onset = not camera.shows_objects
            self._enqueue(camera)

    def _enqueue(self, camera: CameraQueueState) -> None:
        """Update the camera's entries in both queues; each has at most one valid entry."""
        if camera.in_flight is not None:
            return
        self._backlog.enqueue(camera)
        if not self._backlog.holds_newest(camera):
            self._live_queue.add(camera)
            self._promising.add(camera)
        self._follow_ups.add(camera)

    def _plan_rest(
        self, camera: CameraQueueState, job: ScheduledWindow, *, changed: bool, found: bool
    ) -> None:
        """Decide whether the rest of a live window is analysed as it arrives, later, or never."""
        pending, effort = job.pending, job.effort
        is_followed = effort is Effort.FULL or (
            effort.reaches(Effort.MEDIUM) and (changed or found)
        )
        if is_followed and not pending.left_to_camera:
            camera.open_window = pending
            is_quiet = not (changed or found)
            self._follow_ups.plan(camera, pending.offered_us, job.taken_us, is_quiet=is_quiet)
        elif found:
            camera.open_window = pending

    @property
    def _share(self) -> float:
        return (
            self._options.overload_backlog_share
            if self.key_frames_only
            else self._options.backlog_share
        )

    def _effort_in(self, camera: CameraQueueState, queue: WindowQueue) -> Effort:
        is_raised = self._promising.follows(camera) and queue is not WindowQueue.BACKLOG
        effort = self.effort
        return Effort.MEDIUM if is_raised and not effort.reaches(Effort.MEDIUM) else effort

    def _next_live_camera(self, now_us: int) -> CameraQueueState | None:
        in_turn = self._live_queue.next_camera(now_us)
        chosen = self._promising.choose(in_turn, now_us)
        if self.effort.reaches(Effort.HIGH) or not self._promising.yields_to_follow_ups(in_turn):
            return chosen or self._follow_ups.next_camera(now_us)
        return self._follow_ups.next_camera(now_us) or chosen

    def _take_live(self, camera: CameraQueueState, now_us: int) -> ScheduledWindow:
        pending, camera.newest = camera.newest, None
        assert pending is not None
        previous, late_us = camera.open_window, now_us - pending.start_us
        is_next = (
            previous is not None and 0 <= pending.start_us - previous.end_us <= MAX_WINDOW_GAP_US
        )
        effort, max_lag_us = (
            self._effort_in(camera, WindowQueue.LIVE),
            self._options.max_whole_window_lag_us,
        )
        include_previous = (
            is_next
            and late_us
            <= (max(max_lag_us, LIVE_AGE_US) if effort is not Effort.LOW else max_lag_us)
            and not (effort is Effort.MINIMAL or pending.left_to_camera)
        )
        camera.open_window, camera.follow_up_us = None, 0
        if (pending.busy or camera.active) and not pending.left_to_camera:
            self._load_control.record_busy(missed=False)
        self._live_queue.note_wait(camera, now_us)
        # The analysis of a late window says nothing about now: the camera stays due, behind others.
        is_late = late_us > LIVE_AGE_US
        interval_us = self._options.quiet_interval_us + camera.reliability.extra_wait_us
        camera.last_look_us = now_us - interval_us * is_late
        camera.threshold.analysis_started()
        camera.onset_threshold.analysis_started()
        return self._start_analysis(
            camera, WindowQueue.LIVE, pending, previous if include_previous else None, now_us
        )

    def _take_follow_up(self, camera: CameraQueueState, now_us: int) -> ScheduledWindow:
        assert camera.open_window is not None
        camera.follow_up_us = 0
        return self._start_analysis(camera, WindowQueue.FOLLOW_UP, camera.open_window, None, now_us)

    def _take_backlog(
        self, camera: CameraQueueState, now_us: int, *, other_is_empty: bool
    ) -> ScheduledWindow:
        pending = self._backlog.pop(camera, now_us)
        job = self._start_analysis(camera, WindowQueue.BACKLOG, pending, None, now_us)
        if other_is_empty:
            self._shares.even_out(WindowQueue.BACKLOG)
        return job

    def _start_analysis(
        self,
        camera: CameraQueueState,
        queue: WindowQueue,
        pending: PendingWindow,
        previous: PendingWindow | None,
        now_us: int,
    ) -> ScheduledWindow:
        self._live_queue.remove(camera)
        estimated_us = int(self._backlog.costs_us[queue])
        self._shares.spend(queue, estimated_us, self._share)
        camera.in_flight = ScheduledWindow(
            key=camera.key,
            partition=camera.partition,
            queue=queue,
            pending=pending,
            previous=previous,
            estimated_cost_us=estimated_us,
            effort=self._effort_in(camera, queue),
            taken_us=now_us,
            may_skip_key_frame=queue is WindowQueue.LIVE and self._seems_quiet(camera, pending),
        )
        return camera.in_flight

    def _seems_quiet(self, camera: CameraQueueState, pending: PendingWindow) -> bool:
        return (
            self._options.is_adaptive
            and not (camera.active or pending.is_triggered or pending.is_due)
            and not camera.threshold.is_far_from_usual(pending.complexity[0])
        )

    def _finish_analysis(self, job: ScheduledWindow, cost_us: int) -> CameraQueueState | None:
        """Release the camera of an analysis; None if its lease has ended."""
        self._backlog.record_cost(job.queue, cost_us)
        self._shares.spend(job.queue, cost_us - job.estimated_cost_us, self._share)
        camera = self._cameras.get(job.key)
        if camera is None or camera.in_flight is not job:
            return None
        camera.in_flight = None
        return camera


def _is_late(camera: CameraQueueState, start_us: int, now_us: int) -> bool:
    """Whether newer windows were offered before, and the clock was not set back since."""
    last = camera.last_offered
    return last is not None and start_us < last.start_us and not _is_ahead(last, now_us)


def _is_ahead(pending: PendingWindow, now_us: int) -> bool:
    return pending.start_us > now_us + CLOCK_STEP_US
