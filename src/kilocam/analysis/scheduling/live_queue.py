"""The live queue: selects the camera whose newest window is analysed next.

The camera with the longest wait times weight is first. A quiet camera becomes due for a check at a
regular interval. Busy cameras still go first for some seconds, but it is analysed within 10 s. A
camera in which activity begins (an onset) is treated as if it had already waited that long. All
times of a quiet camera shift with the reliability of its packets (`PacketReliability`).

The packets of a large picture often miss a distant person, whom only the regular check finds. Such
a camera is checked just when a window arrives: an older window would give its event up to 2 s
later. It also waits for the next window if only that has a key frame, as all pictures since the
last one would have to be decoded.
"""

import heapq
from collections.abc import Callable
from itertools import count

from kilocam.analysis.scheduling.camera_state import CameraQueueState, LiveQueueState
from kilocam.analysis.scheduling.load_control import LOW_QUIET_DELAY_US
from kilocam.core import CameraKey

QUIET_PATIENCE_US = 8_500_000
"""Until this long after its last analysis, a quiet camera is checked only if no busy one waits."""
QUIET_PENALTY_US = 4_000_000
"""After `QUIET_PATIENCE_US` a quiet camera competes with busy ones, but its wait counts as shorter
by this."""
MAX_QUIET_WAIT_US = 9_000_000
"""A quiet camera that has waited this long goes first, so that each camera is analysed once in
10 s. If quiet cameras usually wait that long, onsets and equally late busy cameras still go before
it."""
FRESH_US = 400_000
"""A window counts as fresh for this long after its arrival."""
NEXT_WINDOW_US = 3_000_000
"""A camera that waits for a fresh window makes do with its old one this long after that arrived."""
_MAX_FRESH_WAIT_US = 20_000_000
"""A quiet camera that has had no analysis for this long stops waiting for a fresh window."""
_ROUND_WEIGHT = 0.05

type _Entry = tuple[int, int, CameraQueueState]
"""An item of a heap: time, token and camera. It is stale unless its token is still the camera's."""


class LiveQueue:
    """Cameras whose newest window waits for analysis; all operations are amortised O(log cameras).

    Args:
        check_every_us: the usual interval between analyses of a quiet camera.
        weight: gives the current weight of a camera.
    """

    def __init__(self, check_every_us: int, weight: Callable[[CameraKey], float]) -> None:
        self._check_every_us = check_every_us
        self._weight = weight
        self._tokens = count(1)
        self._waiting: dict[float, list[_Entry]] = {}
        """A heap of competing cameras for each weight, with the longest wait first."""
        self._held: list[_Entry] = []
        """Heap of the quiet cameras that are not due yet, by the time at which they become due."""
        self._patient: list[_Entry] = []
        """Heap of the quiet cameras that are due but let busy ones go first, by their last
        analysis."""
        self._overdue_quiet: list[_Entry] = []
        """Heap of the quiet cameras that have waited beyond `QUIET_PATIENCE_US`. They are in
        `_waiting`, too."""
        self._mean_wait_us = 0.0
        """Average time between the analyses of a quiet camera."""

    def add(self, camera: CameraQueueState) -> None:
        """Queue a camera's newest window, or move the camera forward if it has become urgent."""
        newest = camera.newest
        if newest is None:
            return
        if (newest.busy or camera.active) and not newest.left_to_camera:
            is_onset = newest.has_onset or (newest.busy and not camera.previous_busy)
            since_us = camera.last_analysis_us - (self._onset_bonus_us(camera) if is_onset else 0)
            if (
                camera.queue_state is not LiveQueueState.URGENT
                or since_us < camera.overdue_since_us
            ):
                self._enqueue(camera, LiveQueueState.URGENT, since_us)
        elif newest.is_due:
            if camera.queue_state in (LiveQueueState.NOT, LiveQueueState.HELD):
                self._push(self._held, camera, LiveQueueState.HELD, newest.offered_us)
        elif camera.queue_state is LiveQueueState.NOT or (
            camera.queue_state is LiveQueueState.HELD and camera.awaits_fresh
        ):
            due_us = camera.quiet_since_us + self._check_every_us - FRESH_US * camera.prefers_fresh
            self._push(self._held, camera, LiveQueueState.HELD, due_us)

    def remove(self, camera: CameraQueueState) -> None:
        """Remove a camera."""
        camera.queue_state, camera.token = LiveQueueState.NOT, 0
        camera.awaits_fresh = False

    def note_wait(self, camera: CameraQueueState, now_us: int) -> None:
        """Record the wait of a camera that is about to be analysed."""
        if camera.queue_state is LiveQueueState.DUE:
            waited_us = now_us - camera.quiet_since_us
            self._mean_wait_us += _ROUND_WEIGHT * (waited_us - self._mean_wait_us)

    def next_camera(self, now_us: int) -> CameraQueueState | None:
        """The camera to analyse next, or None if none is due."""
        self._add_due_cameras(now_us)
        while (camera := self._first_camera(now_us)) and self._hold_if_stale(camera, now_us):
            pass
        return camera

    def _hold_if_stale(self, camera: CameraQueueState, now_us: int) -> bool:
        if not camera.prefers_fresh or camera.queue_state is not LiveQueueState.DUE:
            return False
        assert camera.newest is not None
        offered_us = camera.newest.offered_us
        if camera.newest.is_due or (camera.awaits_fresh and camera.of_sub_stream):
            return False  # its check is cheap, and a longer interval would miss people
        latest_us = min(offered_us + NEXT_WINDOW_US, camera.quiet_since_us + _MAX_FRESH_WAIT_US)
        is_dear = camera.newest.precedes_key_frame and not camera.of_sub_stream
        if now_us >= latest_us or (now_us <= offered_us + FRESH_US and not is_dear):
            return False
        if now_us - camera.due_since_us < LOW_QUIET_DELAY_US:
            camera.due_since_us = latest_us  # this wait is no sign of load
        camera.awaits_fresh = True
        self._push(self._held, camera, LiveQueueState.HELD, latest_us)
        return True

    def _first_camera(self, now_us: int) -> CameraQueueState | None:
        longest_quiet = _first_valid(self._overdue_quiet)
        best: tuple[float, CameraQueueState] | None = None
        if longest_quiet and now_us - longest_quiet[0] >= MAX_QUIET_WAIT_US:
            if not self._is_crowded:
                return longest_quiet[2]
            best = (MAX_QUIET_WAIT_US, longest_quiet[2])
        for weight, queue in sorted(self._waiting.items()):
            first = _first_valid(queue)
            if first:
                overdue = (now_us - first[0]) * weight
                if best is None or overdue > best[0]:
                    best = (overdue, first[2])
        if best:
            return best[1]
        patient = _first_valid(self._patient)
        return patient[2] if patient else None

    def quiet_delay_us(self, now_us: int) -> int:
        """For how long the next quiet camera has been due; 0 if none is."""
        first = _first_valid(self._overdue_quiet) or _first_valid(self._patient)
        return max(0, now_us - first[2].due_since_us) if first else 0

    def next_due_us(self) -> int | None:
        """Time at which the next quiet camera becomes due, or None."""
        held = _first_valid(self._held)
        return held[0] if held else None

    def _add_due_cameras(self, now_us: int) -> None:
        while (held := _first_valid(self._held)) and held[0] <= now_us:
            camera = heapq.heappop(self._held)[2]
            if not camera.awaits_fresh or now_us < camera.due_since_us:
                camera.due_since_us = now_us
            self._push(self._patient, camera, LiveQueueState.DUE, camera.quiet_since_us)
        while (first := _first_valid(self._patient)) and now_us - first[0] >= QUIET_PATIENCE_US:
            camera = heapq.heappop(self._patient)[2]
            self._enqueue(camera, LiveQueueState.DUE, camera.quiet_since_us + QUIET_PENALTY_US)
            heapq.heappush(self._overdue_quiet, (camera.quiet_since_us, camera.token, camera))

    def _enqueue(self, camera: CameraQueueState, queued: LiveQueueState, since_us: int) -> None:
        camera.overdue_since_us = since_us
        queue = self._waiting.setdefault(self._weight(camera.key), [])
        self._push(queue, camera, queued, since_us)

    def _push(
        self, queue: list[_Entry], camera: CameraQueueState, queued: LiveQueueState, at_us: int
    ) -> None:
        camera.queue_state, camera.token = queued, next(self._tokens)
        heapq.heappush(queue, (at_us, camera.token, camera))

    @property
    def _is_crowded(self) -> bool:
        """Whether quiet cameras wait longer than `QUIET_PATIENCE_US` on average: time is short."""
        return self._mean_wait_us >= QUIET_PATIENCE_US

    def _onset_bonus_us(self, camera: CameraQueueState) -> int:
        """The head start of a camera in which activity begins.

        It equals the wait that a quiet camera has when its turn comes.
        """
        if camera.shows_objects and self._is_crowded:
            return 0  # its activity rises and falls all the time, and it has an event already
        return max(MAX_QUIET_WAIT_US, int(self._mean_wait_us) - QUIET_PENALTY_US)


def _first_valid(queue: list[_Entry]) -> _Entry | None:
    """The first valid entry; removes stale ones before it."""
    while queue and queue[0][1] != queue[0][2].token:
        heapq.heappop(queue)
    return queue[0] if queue else None
