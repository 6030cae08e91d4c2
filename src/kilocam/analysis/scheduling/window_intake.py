"""Sorts each offered window: into the live queue, into the backlog, or skipped."""

from dataclasses import replace

from kilocam.analysis.scheduling.activity_threshold import MAX_LEVEL
from kilocam.analysis.scheduling.camera_queues import CLOCK_STEP_US, CameraQueues
from kilocam.analysis.scheduling.camera_state import CameraQueueState
from kilocam.analysis.scheduling.live_queue import NEXT_WINDOW_US
from kilocam.analysis.scheduling.types import LIVE_AGE_US, WINDOW_US, PendingWindow
from kilocam.analysis.scheduling.unchecked_windows import UNCHECKED_AFTER_US
from kilocam.cameras.types.analysis_effort import Effort
from kilocam.cameras.types.device_reports import DetectionDuty
from kilocam.core import CameraKey, GopRef
from kilocam.core.bus import StreamPosition
from kilocam.events.kinds.analysis_results import SkipReason
from kilocam.recording.types.late_footage import available_since_us
from kilocam.recording.types.sub_streams import window_stream

WATCH_AFTER_VISIT_US = 20_000_000
"""For this long after a moving object, a camera is also analysed between key frames. Somebody who
has just left often comes back, or is followed by others."""


class WindowIntake:
    """Judges new windows by their packets, and decides what becomes of those they overtake."""

    def __init__(self, queues: CameraQueues) -> None:
        self._queues = queues

    def offer(
        self, ref: GopRef, position: StreamPosition, now_us: int, partition: int | None = None
    ) -> bool:
        """Add a window. Returns False for one that was offered before; only its onset is used then.

        `partition` is the leased one, which may be a subpartition; without it, the camera's.
        """
        queues = self._queues
        queues.note_time(now_us)
        key = CameraKey(ref.tenant, ref.camera)
        camera = queues.cameras.get(key)
        if camera is None:
            leased = key.partition if partition is None else partition
            camera = queues.add_camera(key, leased, now_us)
        if camera.knows(ref.start_us):
            self._check_onset(camera, ref)
            return False
        late, (codec, of_sub_stream) = _is_late(camera, ref.start_us, now_us), window_stream(ref)
        if of_sub_stream != camera.of_sub_stream:
            if late:
                ref = replace(ref, complexity=0.0)  # unknown: the thresholds are not for it
            else:
                queues.switch_stream(camera)
        level, threshold = queues.load_control.level, camera.threshold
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
        queues.counters.record_offered(camera, pending)
        if codec not in queues.options.codecs:
            queues.counters.record_skipped(camera, pending, SkipReason.CODEC)
        elif now_us - pending.stored_us > queues.options.max_age_us:
            queues.counters.record_skipped(camera, pending, SkipReason.TOO_OLD)
        elif late and pending.left_to_camera:
            queues.counters.record_skipped(camera, pending, SkipReason.CAMERA)
        elif late:
            queues.backlog.add_late(camera, pending)
            queues.enqueue(camera)
        else:
            self._add_live(camera, pending, now_us)
            queues.enqueue(camera)
            self._check_onset(camera, ref)
        return True

    def recheck_duty(self, key: CameraKey) -> None:
        """Decide again who detects objects in a camera's newest window, which may become urgent.

        Call this when the reports of the camera's built-in detector change.
        """
        camera = self._queues.cameras.get(key)
        if camera is not None and camera.newest is not None and camera.newest.left_to_camera:
            self._assign_duty(key, camera.newest)
            self._queues.enqueue(camera)

    def _assign_duty(self, key: CameraKey, pending: PendingWindow) -> None:
        duty = self._queues.options.duty(key, pending.start_us)
        pending.left_to_camera = duty is DetectionDuty.CAMERA
        if duty is DetectionDuty.TRIGGERED:
            pending.busy = pending.stands_out = pending.is_triggered = True

    def _add_live(self, camera: CameraQueueState, pending: PendingWindow, now_us: int) -> None:
        queues = self._queues
        newest = camera.newest
        last = camera.last_offered
        if last is not None and pending.start_us < last.start_us:
            last = None  # The clock was set back, so new windows start earlier.
        if last is not None:
            last.end_us = min(last.end_us, pending.start_us)
            pending.usual_length_us = last.end_us - last.start_us
            camera.gop_length_us = pending.gop_us - last.gop_us or camera.gop_length_us
        pending.precedes_key_frame = (
            pending.lead_us > 0 and 0 < camera.gop_length_us - pending.lead_us < NEXT_WINDOW_US
        )
        camera.previous_busy = last is not None and last.busy and not last.left_to_camera
        camera.newest = camera.last_offered = pending
        pending.offered_us = now_us
        pending.is_due = queues.effort.reaches(Effort.HIGH) and not pending.left_to_camera
        if queues.effort is Effort.FULL and not pending.left_to_camera:
            _judge_watch(camera, pending)
        if newest is None:
            return
        if newest.left_to_camera:
            queues.counters.record_skipped(camera, newest, SkipReason.CAMERA)
            return
        was_live = now_us - newest.start_us <= LIVE_AGE_US
        if was_live and (newest.busy or camera.active):
            queues.load_control.record_busy(missed=True)
        # The complexity that comes with a window is about the packets before it.
        newest.complexity += pending.complexity
        # While an analysis is not stored, `camera.active` may be out of date.
        checked_for_us = UNCHECKED_AFTER_US + max(0, camera.reliability.extra_wait_us)
        newest.unchecked = (
            camera.in_flight is not None
            or not 0 <= newest.start_us - camera.checked_us < checked_for_us
        )
        if newest.is_due and was_live and queues.effort.reaches(Effort.HIGH):
            queues.backlog.add(camera, newest)
        elif newest.stands_out or pending.stands_out or camera.active:
            newest.awaits_baseline = not (camera.threshold.is_trained or camera.active)
            # A visit between two key frames shows only in the packets.
            is_clear = camera.threshold.is_far_from_usual(pending.complexity[0])
            newest.may_be_noise = not (newest.stands_out or camera.active or is_clear)
            queues.backlog.add(camera, newest)
        else:
            queues.backlog.skip_quiet(camera, newest)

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
        last.is_watched |= stands_out and not last.left_to_camera
        if stands_out and camera.newest is last:
            last.busy = last.stands_out = True
            last.has_onset = not camera.shows_objects
            self._queues.enqueue(camera)


def _judge_watch(camera: CameraQueueState, pending: PendingWindow) -> None:
    """Decide whether frames between key frames are analysed, in this window and the one before.

    They are after unusual packets, a recent object or a report of the camera's detector.
    """
    threshold, complexity = camera.threshold, pending.complexity[0]
    is_unusual = threshold.exceeds(complexity, MAX_LEVEL) or threshold.is_far_from_usual(complexity)
    is_recent = 0 <= pending.start_us - camera.object_us < WATCH_AFTER_VISIT_US
    pending.is_watched = is_unusual or is_recent or pending.is_triggered
    pending.doubts_previous = is_unusual and complexity > 0


def _is_late(camera: CameraQueueState, start_us: int, now_us: int) -> bool:
    """Whether newer windows were offered before, and the clock was not set back since."""
    last = camera.last_offered
    return last is not None and start_us < last.start_us <= now_us + CLOCK_STEP_US
