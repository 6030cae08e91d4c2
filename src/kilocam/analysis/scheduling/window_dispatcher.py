"""Chooses the next window among live queue, follow-ups and backlog, and the effort for it."""

from kilocam.analysis.scheduling.backlog import MAX_WINDOW_GAP_US
from kilocam.analysis.scheduling.camera_queues import CameraQueues
from kilocam.analysis.scheduling.camera_state import CameraQueueState, LiveQueueState
from kilocam.analysis.scheduling.types import (
    LIVE_AGE_US,
    PendingWindow,
    ScheduledWindow,
    WindowQueue,
)
from kilocam.cameras.types.analysis_effort import Effort


class QueueShares:
    """Divides the workers' time between live windows and the backlog.

    Live work earns credit for the backlog, in proportion to the backlog's share. Backlog work
    spends it. A queue that is empty saves up no credit.
    """

    def __init__(self) -> None:
        self._earned_us = 0.0

    @property
    def backlog_is_due(self) -> bool:
        """Whether the backlog has used less than its share."""
        return self._earned_us > 0

    def spend(self, queue: WindowQueue, cost_us: float, share: float) -> None:
        """Charge worker time to a queue; a negative cost corrects an estimate that was too high."""
        self._earned_us += (
            -cost_us if queue is WindowQueue.BACKLOG else cost_us * share / (1 - share)
        )

    def even_out(self, busy: WindowQueue) -> None:
        """Drop the credit of the empty queue; `busy` is the one that has work."""
        self._earned_us = (min if busy is WindowQueue.LIVE else max)(self._earned_us, 0.0)


class WindowDispatcher:
    """Hands out windows, and divides the workers' time between the queues."""

    def __init__(self, queues: CameraQueues) -> None:
        self._queues = queues
        self._shares = QueueShares()

    def take(self, now_us: int, *, is_catching_up: bool = False) -> ScheduledWindow | None:
        """Return the next window to analyse, or None while none is due; amortised O(log cameras).

        Its camera gets no other analysis until `complete` or `give_up`.

        `is_catching_up` says that all workers but one are on backlog windows. Idle time then goes
        to no camera that prefers fresh windows, because its new windows would wait behind the old
        one.
        """
        queues = self._queues
        queues.note_time(now_us)
        live = self._next_live_camera(now_us)
        backlog = queues.backlog.next_camera(now_us)
        queues.load_control.record_quiet_delay(queues.live_queue.quiet_delay_us(now_us), now_us)
        if backlog is None and (live is None or not queues.load_control.key_frames_only):
            backlog = queues.backlog.next_unchecked_camera(now_us)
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
            cost_us = queues.backlog.costs_us[WindowQueue.LIVE]
            self._shares.spend(WindowQueue.BACKLOG, cost_us, self._share)
            return self._take_live(backlog, now_us)
        pending = queues.backlog.pop(backlog, now_us)
        job = self._start_analysis(backlog, WindowQueue.BACKLOG, pending, None, now_us)
        if live is None:
            self._shares.even_out(WindowQueue.BACKLOG)
        return job

    def next_due_us(self, now_us: int) -> int | None:
        """Time at which `take` may return a window without a further offer; None: never."""
        queues = self._queues
        if (
            queues.promising.choose(queues.live_queue.next_camera(now_us), now_us) is not None
            or queues.backlog.next_camera(now_us) is not None
            or queues.backlog.next_unchecked_camera(now_us) is not None
        ):
            return now_us
        due_us = queues.live_queue.next_due_us(), queues.follow_ups.next_due_us()
        return min((each for each in due_us if each is not None), default=None)

    def finish(self, job: ScheduledWindow, cost_us: int) -> CameraQueueState | None:
        """Charge a finished analysis and free its camera; returns None if the lease has ended."""
        self._queues.backlog.record_cost(job.queue, cost_us)
        self._shares.spend(job.queue, cost_us - job.estimated_cost_us, self._share)
        camera = self._queues.cameras.get(job.key)
        if camera is None or camera.in_flight is not job:
            return None
        camera.in_flight = None
        return camera

    @property
    def _share(self) -> float:
        return (
            self._queues.options.overload_backlog_share
            if self._queues.load_control.key_frames_only
            else self._queues.options.backlog_share
        )

    def _effort_in(self, camera: CameraQueueState, queue: WindowQueue) -> Effort:
        is_raised = self._queues.promising.follows(camera) and queue is not WindowQueue.BACKLOG
        effort = self._queues.effort
        return Effort.MEDIUM if is_raised and not effort.reaches(Effort.MEDIUM) else effort

    def _next_live_camera(self, now_us: int) -> CameraQueueState | None:
        queues = self._queues
        in_turn = queues.live_queue.next_camera(now_us)
        chosen = queues.promising.choose(in_turn, now_us)
        if queues.effort.reaches(Effort.HIGH) or not queues.promising.yields_to_follow_ups(in_turn):
            return chosen or queues.follow_ups.next_camera(now_us)
        return queues.follow_ups.next_camera(now_us) or chosen

    def _take_live(self, camera: CameraQueueState, now_us: int) -> ScheduledWindow:
        queues = self._queues
        pending, camera.newest = camera.newest, None
        assert pending is not None
        previous, late_us = camera.open_window, now_us - pending.start_us
        if previous is None and pending.doubts_previous:
            previous = camera.quiet_window
        is_next = (
            previous is not None and 0 <= pending.start_us - previous.end_us <= MAX_WINDOW_GAP_US
        )
        effort = self._effort_in(camera, WindowQueue.LIVE)
        max_lag_us = queues.options.max_whole_window_lag_us
        include_previous = (
            is_next
            and late_us
            <= (max(max_lag_us, LIVE_AGE_US) if effort is not Effort.LOW else max_lag_us)
            and not (effort is Effort.MINIMAL or pending.left_to_camera)
        )
        camera.open_window, camera.quiet_window, camera.follow_up_us = None, None, 0
        if (pending.busy or camera.active) and not pending.left_to_camera:
            queues.load_control.record_busy(missed=False)
        queues.live_queue.note_wait(camera, now_us)
        # The analysis of a late window says nothing about now: the camera stays due, behind others.
        is_late = late_us > LIVE_AGE_US
        interval_us = queues.options.quiet_interval_us + camera.reliability.extra_wait_us
        camera.last_analysis_us = now_us - interval_us * is_late
        camera.threshold.analysis_started()
        camera.onset_threshold.analysis_started()
        return self._start_analysis(
            camera, WindowQueue.LIVE, pending, previous if include_previous else None, now_us
        )

    def _take_follow_up(self, camera: CameraQueueState, now_us: int) -> ScheduledWindow:
        assert camera.open_window is not None
        camera.follow_up_us = 0
        return self._start_analysis(camera, WindowQueue.FOLLOW_UP, camera.open_window, None, now_us)

    def _start_analysis(
        self,
        camera: CameraQueueState,
        queue: WindowQueue,
        pending: PendingWindow,
        previous: PendingWindow | None,
        now_us: int,
    ) -> ScheduledWindow:
        self._queues.live_queue.remove(camera)
        estimated_us = int(self._queues.backlog.costs_us[queue])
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
        return not (
            camera.active or pending.is_triggered or pending.is_due
        ) and not camera.threshold.is_far_from_usual(pending.complexity[0])
