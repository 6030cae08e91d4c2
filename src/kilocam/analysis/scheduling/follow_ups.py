"""Schedules follow-ups: further analyses of a live window while more of its footage arrives.

A recorder stores a piece of each camera every 0.5 s, and announces a window when it has stored its
first piece. So a follow-up that is due a multiple of that time later finds a piece that is new.
"""

import heapq
from itertools import count

from kilocam.analysis.scheduling.camera_state import CameraQueueState

FOLLOW_UP_US = 500_000
"""Interval between the follow-ups of a window: that at which the recorder stores pieces."""
_MARGIN_US = 20_000
"""Added to the time of each follow-up, because the recorder's reads and writes jitter."""
_MAX_FOLLOW_UPS = 5
"""The most follow-ups of one window; all its footage has arrived by then."""
_QUIET_FOLLOW_UP = 2
"""The number of the only follow-up that a quiet camera gets: the one in the middle of its
window."""
QUIET_FOLLOW_UP_US = _QUIET_FOLLOW_UP * FOLLOW_UP_US


class FollowUps:
    """A queue of cameras, ordered by the time of their next follow-up."""

    def __init__(self) -> None:
        self._due: list[tuple[int, int, CameraQueueState]] = []
        self._order = count()

    def plan(
        self, camera: CameraQueueState, offered_us: int, taken_us: int, *, is_quiet: bool
    ) -> None:
        """Plan the next follow-up after an analysis that began at `taken_us`.

        `offered_us` is when the window arrived. Nothing is planned once the window is over.
        """
        number = max(0, taken_us - offered_us) // FOLLOW_UP_US + 1
        if is_quiet:
            number = max(number, _QUIET_FOLLOW_UP)
        if number <= (_QUIET_FOLLOW_UP if is_quiet else _MAX_FOLLOW_UPS):
            camera.follow_up_us = offered_us + number * FOLLOW_UP_US + _MARGIN_US

    def add(self, camera: CameraQueueState) -> None:
        """Queue a camera that is not being analysed, if it has a planned follow-up."""
        if camera.follow_up_us:
            heapq.heappush(self._due, (camera.follow_up_us, next(self._order), camera))

    def next_due_us(self) -> int | None:
        """Time of the next follow-up, or None."""
        while self._due:
            due_us, _, camera = self._due[0]
            # The analysis of a newer window begins with the rest of this one.
            if camera.follow_up_us == due_us and not (camera.in_flight or camera.newest):
                return due_us
            heapq.heappop(self._due)
        return None

    def next_camera(self, now_us: int) -> CameraQueueState | None:
        """The camera whose follow-up has been due for the longest time, or None."""
        due_us = self.next_due_us()
        return self._due[0][2] if due_us is not None and due_us <= now_us else None
