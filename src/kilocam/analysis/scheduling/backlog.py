"""The backlog: windows that were overtaken by a newer one of their camera before their analysis.

They wait here for spare time, or are skipped as quiet. The windows are held in the cameras' states.
Cameras take turns, and the one whose last turn is longest ago is next.
"""

import heapq
from bisect import bisect_left, insort
from collections.abc import Mapping, Sequence

from kilocam.analysis.scheduling.camera_state import CameraQueueState
from kilocam.analysis.scheduling.load_control import LoadControl
from kilocam.analysis.scheduling.miss_rate import is_sampled
from kilocam.analysis.scheduling.options import SchedulerOptions
from kilocam.analysis.scheduling.types import PendingWindow, ScheduledWindow, WindowQueue
from kilocam.analysis.scheduling.unchecked_windows import UncheckedWindows
from kilocam.analysis.scheduling.window_counters import WindowCounters
from kilocam.core import CameraKey
from kilocam.core.bus import StreamPosition
from kilocam.events.kinds.analysis_results import SkipReason

BACKLOG_GROUP_US = 10_000_000
"""The backlog of a camera is analysed in groups of this length, the newest group first. Each group
is analysed from its start, so that tracks continue."""
MAX_WINDOW_GAP_US = 500_000
"""Two windows count as consecutive if the gap between them is at most this long."""
MIN_BACKLOG = 4
"""Each camera may keep this number of windows in the backlog, however short time is."""
MAX_BACKLOG = 200_000
FIRST_COST_US = 50_000
COST_WEIGHT = 0.05


class Backlog:
    """Decides which older windows wait, which are skipped, and which is analysed next.

    `cameras` is the scheduler's own mapping, not a copy.
    """

    def __init__(
        self,
        options: SchedulerOptions,
        cameras: Mapping[CameraKey, CameraQueueState],
        counters: WindowCounters,
        load_control: LoadControl,
    ) -> None:
        self._options = options
        self._cameras = cameras
        self._counters = counters
        self._load_control = load_control
        self._queue: list[tuple[int, CameraKey]] = []
        self._unchecked = UncheckedWindows(options.quiet_interval_us)
        self._paused_partitions: dict[int, StreamPosition] = {}
        """Partitions whose windows from an outage are still being read, with the position of the
        last."""
        self.costs_us = dict.fromkeys(WindowQueue, float(FIRST_COST_US))
        """Moving average of the worker time of one analysis, for each queue."""

    def record_cost(self, queue: WindowQueue, cost_us: int) -> None:
        """Record the worker time of any analysis."""
        self.costs_us[queue] += COST_WEIGHT * (cost_us - self.costs_us[queue])

    def add(self, camera: CameraQueueState, pending: PendingWindow) -> None:
        """Hold a window; the oldest ones beyond the camera's limit are skipped."""
        insort(camera.backlog, pending, key=lambda each: each.start_us)
        while len(camera.backlog) > self._limit_per_camera:
            self._counters.record_skipped(camera, camera.backlog.pop(0), SkipReason.OVERLOAD)

    def add_late(self, camera: CameraQueueState, pending: PendingWindow) -> None:
        """Insert a window that arrived after newer ones of its camera.

        Its own activity comes with the window after it. So the late window before it is judged now,
        and is skipped if both are quiet.
        """
        assert camera.last_offered is not None
        pending.end_us = min(pending.end_us, camera.last_offered.start_us)
        at = bisect_left(camera.backlog, pending.start_us, key=lambda each: each.start_us)
        if at < len(camera.backlog):
            pending.end_us = min(pending.end_us, camera.backlog[at].start_us)
        previous = camera.backlog[at - 1] if at else None
        if previous is not None and previous.late:
            previous.late = False
            previous.end_us = min(previous.end_us, pending.start_us)
            follows = pending.start_us - previous.end_us <= MAX_WINDOW_GAP_US
            if follows and not (previous.stands_out or pending.stands_out):
                del camera.backlog[at - 1]
                self.skip_quiet(camera, previous)
        pending.late = pending.unchecked = True
        self.add(camera, pending)
        self._unchecked.give_turn(camera)

    def recheck(self, camera: CameraQueueState) -> None:
        """Skip backlog windows that turn out to be quiet, now that the threshold is trained."""
        waiting, camera.backlog = camera.backlog, []
        for pending in waiting:
            stands_out = any(camera.threshold.exceeds(each) for each in pending.complexity)
            if pending.awaits_baseline and not stands_out:
                self.skip_quiet(camera, pending)
            else:
                camera.backlog.append(pending)

    def skip_noise(self, camera: CameraQueueState, seen: PendingWindow) -> None:
        """Skip the window before `seen` if the analysis of `seen` shows its activity as noise.

        If that analysis found motion, the windows since are no longer suspected of being noise.
        """
        if camera.active:
            for pending in reversed(camera.backlog):  # offered while the analysis was running
                if pending.start_us < seen.start_us:
                    break
                pending.may_be_noise = False
            return
        last = camera.backlog[-1] if camera.backlog else None
        if (
            last is not None
            and last.may_be_noise
            and 0 <= seen.start_us - last.end_us <= MAX_WINDOW_GAP_US
        ):
            last.unchecked = False
            self.skip_quiet(camera, camera.backlog.pop())

    def settle_unchecked(
        self, camera: CameraQueueState, job: ScheduledWindow, reason: SkipReason | None
    ) -> None:
        """Skip the unchecked windows near a finished analysis for `reason`; None keeps them.

        After a failed analysis they are skipped with its reason, or each would fail in its turn.
        """
        if reason is not None:
            # Earlier groups get their own checks; otherwise these would lie 10 s apart.
            is_check = reason is SkipReason.QUIET and job.queue is WindowQueue.BACKLOG
            near = self._unchecked.remove_near(camera, job.pending.start_us, only_later=is_check)
            for pending in near:
                pending.unchecked = False
                if reason is SkipReason.QUIET:
                    self.skip_quiet(camera, pending)
                else:
                    self._counters.record_skipped(camera, pending, reason)
        self._unchecked.give_turn(camera)

    def skip_quiet(self, camera: CameraQueueState, pending: PendingWindow) -> None:
        """Skip a window with quiet packets, unless it is unchecked or in the audit sample."""
        if pending.unchecked:
            for excess in self._unchecked.add(camera, pending, len(self._cameras)):
                self._counters.record_skipped(camera, excess, SkipReason.OVERLOAD)
            return
        self._load_control.record_skipped()
        if is_sampled(camera.key, pending.start_us, self._options.audit_every):
            pending.audit, pending.may_be_noise = True, False
            self.add(camera, pending)
        else:
            self._counters.record_skipped(camera, pending, SkipReason.QUIET)

    def enqueue(self, camera: CameraQueueState) -> None:
        """Put a camera in line for a backlog turn, if it has waiting windows and is not in line."""
        read = camera.partition not in self._paused_partitions
        if camera.backlog and read and not camera.in_backlog_queue:
            camera.in_backlog_queue = True
            heapq.heappush(self._queue, (camera.last_catch_up_us, camera.key))

    def pause(self, partition: int, end: StreamPosition) -> None:
        """Give no turns to the cameras of a partition while its backlog is read up to `end`."""
        self._paused_partitions[partition] = end

    def holds_newest(self, camera: CameraQueueState) -> bool:
        """Whether a camera's newest known window is from an outage that is still being read.

        Newer windows may follow at once, so it is not worth a live analysis.
        """
        end = self._paused_partitions.get(camera.partition)
        return end is not None and camera.newest is not None and camera.newest.position <= end

    def resume(self, partition: int) -> list[CameraQueueState]:
        """End the pause of a partition; returns its cameras."""
        cameras = self._end_pause(partition)
        for camera in cameras:
            self._unchecked.give_turn(camera)
        return cameras

    def drop_partition(self, partition: int) -> list[CameraQueueState]:
        """Forget a partition whose lease has ended; returns its cameras."""
        cameras = self._end_pause(partition)
        for camera in cameras:
            self._unchecked.end_turn(camera)
        return cameras

    def clear_queue(self, now_us: int) -> None:
        """Remove all turns, after the clock was set back."""
        self._queue = []
        for camera in self._cameras.values():
            camera.last_catch_up_us = min(camera.last_catch_up_us, now_us)
            camera.in_backlog_queue = False

    def next_camera(self, now_us: int) -> CameraQueueState | None:
        """The free camera that has waited longest for a backlog turn, or None."""
        while self._queue:
            camera = self._cameras.get(self._queue[0][1])
            read = camera is not None and camera.partition not in self._paused_partitions
            if camera is not None and read and camera.in_backlog_queue and camera.in_flight is None:
                self.drop_old(camera, camera.backlog, now_us)
                if camera.backlog:
                    return camera
            heapq.heappop(self._queue)
            if camera is not None:
                camera.in_backlog_queue = False
        return None

    def next_unchecked_camera(self, now_us: int) -> CameraQueueState | None:
        """The free camera that is next to have an unchecked window analysed, or None."""
        while (camera := self._unchecked.next_camera(self._paused_partitions)) is not None:
            self.drop_old(camera, camera.unchecked, now_us)
            if camera.unchecked:
                break
        return camera

    def drop_old(self, camera: CameraQueueState, waiting: list[PendingWindow], now_us: int) -> None:
        """Skip the windows of a list that have waited for too long."""
        while waiting and now_us - waiting[0].stored_us > self._options.max_age_us:
            self._counters.record_skipped(camera, waiting.pop(0), SkipReason.TOO_OLD)

    def pop(self, camera: CameraQueueState, now_us: int) -> PendingWindow:
        """Remove and return the next window to analyse of the camera whose turn it is.

        The newest group of windows comes first. Under overload, unchecked windows wait behind all
        windows with activity.
        """
        lists = [camera.unchecked]
        if self._queue:  # `next_camera` has emptied it, or this camera is first
            heapq.heappop(self._queue)
            camera.in_backlog_queue = False
            camera.last_catch_up_us = now_us
            lists = [camera.backlog, *([] if self._load_control.key_frames_only else lists)]
        else:
            self._unchecked.end_turn(camera)
        waiting = min(filter(None, lists), key=_rank_of_next)
        return waiting.pop(_next_in_backlog(waiting))

    def _end_pause(self, partition: int) -> list[CameraQueueState]:
        self._paused_partitions.pop(partition, None)
        return [camera for camera in self._cameras.values() if camera.partition == partition]

    @property
    def _limit_per_camera(self) -> int:
        """The most windows in one camera's backlog.

        It is an equal part of those that the backlog's share of time can analyse before they are
        too old.
        """
        share = self._options.backlog_share * self._options.workers
        # A whole window costs at least as much as a live analysis, even if none was measured yet.
        cost_us = max(self.costs_us[WindowQueue.BACKLOG], self.costs_us[WindowQueue.LIVE], 1.0)
        reach = min(int(share * self._options.max_age_us / cost_us), MAX_BACKLOG)
        return max(MIN_BACKLOG, reach // max(1, len(self._cameras)))


def _rank_of_next(waiting: Sequence[PendingWindow]) -> tuple[int, int]:
    start_us = waiting[_next_in_backlog(waiting)].start_us
    return -(start_us // BACKLOG_GROUP_US), start_us


def _next_in_backlog(backlog: Sequence[PendingWindow]) -> int:
    """Index of the first window in the newest group of the backlog."""
    from_us = backlog[-1].start_us // BACKLOG_GROUP_US * BACKLOG_GROUP_US
    return bisect_left(backlog, from_us, key=lambda each: each.start_us)
