"""Decides which window is analysed next. It is deterministic, and callers pass the time in.

`window_intake.py` adds windows to `camera_queues.py`, `window_dispatcher.py` takes them out, and
the scheduler learns from their results.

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
from types import MappingProxyType

from kilocam.analysis.scheduling.camera_queues import CameraQueues
from kilocam.analysis.scheduling.camera_state import CameraQueueState
from kilocam.analysis.scheduling.effort_ladder import HIGH_LOAD
from kilocam.analysis.scheduling.options import SchedulerOptions
from kilocam.analysis.scheduling.types import (
    ActivityBaseline,
    ScheduledWindow,
    WindowCounts,
    WindowQueue,
)
from kilocam.analysis.scheduling.window_dispatcher import WindowDispatcher
from kilocam.analysis.scheduling.window_intake import WindowIntake
from kilocam.cameras.types.analysis_effort import Effort
from kilocam.core import CameraKey
from kilocam.events.kinds.analysis_results import SkipReason


class Scheduler:
    """Holds the offered windows of all cameras in the leased partitions."""

    def __init__(
        self,
        options: SchedulerOptions,
        learnt: Mapping[CameraKey, ActivityBaseline] = MappingProxyType({}),
    ) -> None:
        self._queues = queues = CameraQueues(options, learnt)
        intake, self._dispatcher = WindowIntake(queues), WindowDispatcher(queues)
        # Methods that only pass these calls on would cost time for each window.
        self.offer, self.recheck_duty = intake.offer, intake.recheck_duty
        self.take, self.next_due_us = self._dispatcher.take, self._dispatcher.next_due_us
        self.baselines, self.drop_partition = queues.baselines, queues.drop_partition
        self.drain_skipped = queues.counters.drain_skipped
        self.pause_backlog = queues.backlog.pause

    @property
    def cameras(self) -> int:
        """Number of cameras with windows under the current leases."""
        return len(self._queues.cameras)

    @property
    def pending(self) -> int:
        """Number of windows that are neither analysed nor skipped."""
        return self._queues.counters.totals.get("pending", 0)

    @property
    def in_memory(self) -> int:
        """Number of windows held: pending ones, and skipped ones that await `drain_skipped`."""
        return self.pending + len(self._queues.counters.skipped)

    @property
    def threshold_level(self) -> float:
        """Share of quiet windows below the activity thresholds (`load_control.py`)."""
        return self._queues.load_control.level

    @property
    def miss_rate(self) -> tuple[float, float]:
        """Bounds of the share of windows with motion that were skipped as quiet."""
        return self._queues.load_control.miss_rate_control.miss_rate

    @property
    def key_frames_only(self) -> bool:
        """Whether only key frames are analysed, because time is short."""
        return self._queues.load_control.key_frames_only

    @property
    def effort(self) -> Effort:
        """The step of effort at which windows are analysed now."""
        return self._queues.effort

    @property
    def totals(self) -> Counter[str]:
        """Counts over all cameras: `offered`, `looked` (analysed), `pending`, `skipped_...`."""
        return Counter(self._queues.counters.totals)

    def backlog(self, now_us: int) -> tuple[int, int]:
        """Number of windows that wait behind a newer one of their camera, and the oldest's age."""
        cameras = self._queues.cameras.values()
        waiting = [camera.backlog for camera in cameras if camera.backlog]
        waiting += [camera.unchecked for camera in cameras if camera.unchecked]
        oldest_us = min((each[0].start_us for each in waiting), default=now_us)
        return sum(map(len, waiting)), max(0, now_us - oldest_us)

    def counts(self) -> dict[CameraKey, WindowCounts]:
        """Window counts of each camera."""
        return {key: camera.counts for key, camera in self._queues.cameras.items()}

    def left_to_cameras(self) -> frozenset[CameraKey]:
        """The cameras whose built-in detector replaces ours for their newest window."""
        newest = ((key, camera.last_offered) for key, camera in self._queues.cameras.items())
        return frozenset(key for key, each in newest if each and each.left_to_camera)

    def next_follow_up_us(self) -> int | None:
        """Time at which the next follow-up is due; None: none is planned."""
        return self._queues.follow_ups.next_due_us()

    def record_load(self, load: float, monotonic_us: int) -> None:
        """Record the share of the workers' time that live analysis took since the last call."""
        queues = self._queues
        queues.ladder.record_load(
            load, monotonic_us, may_climb=not queues.load_control.key_frames_only
        )
        queues.load_control.record_period(had_idle_time=load < HIGH_LOAD)
        queues.promising.record_load(load, queues.latest_us)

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
            pixel_count: pixels in each of the camera's pictures; 0 if they are small.
        """
        queues = self._queues
        camera = self._dispatcher.finish(job, cost_us)
        if camera is None:
            return
        if job.queue is not WindowQueue.BACKLOG:
            self._plan_rest(camera, job, changed=changed, found=found)
            is_check = job.queue is WindowQueue.LIVE and not (camera.active or changed or found)
            queues.promising.record_analysis(camera, cost_us, is_check=is_check)
            camera.object_us = job.pending.start_us if found else camera.object_us
        if job.queue is WindowQueue.FOLLOW_UP:
            camera.active |= changed or found
            queues.enqueue(camera)
            return
        queues.counters.record_analysed(camera, job.pending)
        queues.load_control.record_analysed(audit=job.pending.audit, found=found, moved=moved)
        if job.queue is WindowQueue.LIVE:
            if found and not camera.active and camera.checked_us:
                camera.reliability.record_object(was_announced=job.pending.busy)
            camera.active, camera.shows_objects = changed or found, found
            camera.prefers_fresh = prefers_fresh
            camera.pixel_count = pixel_count
            queues.backlog.skip_noise(camera, job.pending)
            was_trained = camera.threshold.is_trained
            camera.threshold.analysis_finished(quiet=not camera.active)
            camera.onset_threshold.analysis_finished(quiet=not found)
            if camera.threshold.is_trained and not was_trained:
                queues.backlog.recheck(camera)
            camera.checked_us = job.pending.start_us
        if camera.unchecked:
            # With more windows to check than time allows, the oldest may never have their turn.
            queues.backlog.drop_old(camera, camera.unchecked, queues.latest_us)
            queues.backlog.settle_unchecked(
                camera, job, None if changed or found else SkipReason.QUIET
            )
        queues.enqueue(camera)

    def give_up(self, job: ScheduledWindow, *, cost_us: int, reason: SkipReason) -> None:
        """Record an analysis that failed and is not repeated; its window is skipped."""
        camera = self._dispatcher.finish(job, cost_us)
        if camera is None:
            return
        if job.queue is not WindowQueue.FOLLOW_UP:
            self._queues.counters.record_skipped(camera, job.pending, reason)
            self._queues.backlog.settle_unchecked(camera, job, reason)
        self._queues.enqueue(camera)

    def resume_backlog(self, partition: int) -> None:
        """Let the cameras of a partition take backlog turns again after `pause_backlog`."""
        for camera in self._queues.backlog.resume(partition):
            self._queues.enqueue(camera)

    def _plan_rest(
        self, camera: CameraQueueState, job: ScheduledWindow, *, changed: bool, found: bool
    ) -> None:
        """Decide whether the rest of a live window is analysed as it arrives, later, or never."""
        pending, effort = job.pending, job.effort
        is_followed = (effort is Effort.FULL and pending.is_watched) or (
            effort.reaches(Effort.MEDIUM) and (changed or found)
        )
        if is_followed and not pending.left_to_camera:
            camera.open_window = pending
            is_quiet = not (changed or found)
            self._queues.follow_ups.plan(
                camera, pending.offered_us, job.taken_us, is_quiet=is_quiet
            )
        elif found or job.queue is WindowQueue.FOLLOW_UP:
            camera.open_window = pending
        elif effort is Effort.FULL:
            camera.quiet_window = pending
