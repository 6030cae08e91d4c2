"""The cameras of a scheduler and the queues in which they wait."""

from collections.abc import Mapping

from kilocam.analysis.scheduling.backlog import Backlog
from kilocam.analysis.scheduling.camera_state import CameraQueueState
from kilocam.analysis.scheduling.effort_ladder import EffortLadder
from kilocam.analysis.scheduling.follow_ups import FollowUps
from kilocam.analysis.scheduling.live_queue import LiveQueue
from kilocam.analysis.scheduling.load_control import LoadControl
from kilocam.analysis.scheduling.options import SchedulerOptions
from kilocam.analysis.scheduling.promising_checks import PromisingChecks
from kilocam.analysis.scheduling.types import ActivityBaseline
from kilocam.analysis.scheduling.window_counters import WindowCounters
from kilocam.cameras.types.analysis_effort import Effort
from kilocam.core import CameraKey

CLOCK_STEP_US = 10_000_000
"""The wall clock counts as set back if the time falls by more than this, or if a known window
starts more than this in the future."""


class CameraQueues:
    """Keeps each camera's entries in all queues in step with its state."""

    def __init__(
        self, options: SchedulerOptions, learnt: Mapping[CameraKey, ActivityBaseline]
    ) -> None:
        self.options = options
        self.cameras: dict[CameraKey, CameraQueueState] = {}
        self.live_queue = LiveQueue(options.quiet_interval_us, options.weight)
        self.follow_ups = FollowUps()
        self.ladder = EffortLadder(options.effort, options.workers)
        self.load_control = LoadControl()
        self.promising = PromisingChecks(options, self.cameras.values(), self.load_control)
        self.counters = WindowCounters()
        self.backlog = Backlog(options, self.cameras, self.counters, self.load_control)
        self.latest_us = 0
        self._baselines = dict(learnt)

    @property
    def effort(self) -> Effort:
        """The step of effort in force: that of the ladder, or `MINIMAL` under overload."""
        return Effort.MINIMAL if self.load_control.key_frames_only else self.ladder.step

    def baselines(self) -> dict[CameraKey, ActivityBaseline]:
        """Activity baselines for a later scheduler.

        They include cameras without windows so far, and cameras whose lease has ended.
        """
        met = {camera.baseline_key: camera.baseline() for camera in self.cameras.values()}
        return {**self._baselines, **met}

    def add_camera(self, key: CameraKey, partition: int, now_us: int) -> CameraQueueState:
        """Add a camera that is due at once, with its baseline if there is one."""
        known = self._baselines.get(key, ActivityBaseline())
        camera = self.cameras[key] = CameraQueueState(
            key=key,
            partition=partition,
            last_analysis_us=now_us - self.options.quiet_interval_us,
            active=known.active,
        )
        camera.restore(known)
        self.ladder.record_cameras(len(self.cameras))
        return camera

    def switch_stream(self, camera: CameraQueueState) -> None:
        """Switch a camera between main and sub stream, and load that stream's baseline."""
        self._baselines[camera.baseline_key] = camera.baseline()
        camera.of_sub_stream = not camera.of_sub_stream
        known = self._baselines.get(camera.baseline_key, ActivityBaseline())
        camera.restore(known)
        if camera.last_offered is None:
            camera.active = known.active

    def drop_partition(self, partition: int) -> None:
        """Remove a partition whose lease has ended, with its cameras and pending windows."""
        for camera in self.backlog.drop_partition(partition):
            del self.cameras[camera.key]
            self.live_queue.remove(camera)
            camera.newest, camera.follow_up_us = None, 0
            self.counters.remove_camera(camera)
            self._baselines[camera.baseline_key] = camera.baseline()
        self.ladder.record_cameras(len(self.cameras))

    def note_time(self, now_us: int) -> None:
        """After the clock was set back, make all cameras wait from the new time on."""
        if now_us < self.latest_us - CLOCK_STEP_US:
            self.backlog.clear_queue(now_us)
            for camera in self.cameras.values():
                camera.last_analysis_us, camera.follow_up_us = (
                    min(camera.last_analysis_us, now_us),
                    0,
                )
                if camera.newest is not None:
                    camera.newest.offered_us = min(camera.newest.offered_us, now_us)
                self.live_queue.remove(camera)
                self.enqueue(camera)
            self.latest_us = now_us
        elif now_us > self.latest_us:
            self.latest_us = now_us

    def enqueue(self, camera: CameraQueueState) -> None:
        """Put a camera into each queue for which it has work, unless it is being analysed."""
        if camera.in_flight is not None:
            return
        self.backlog.enqueue(camera)
        if not self.backlog.holds_newest(camera):
            self.live_queue.add(camera)
            self.promising.add(camera)
        self.follow_ups.add(camera)
