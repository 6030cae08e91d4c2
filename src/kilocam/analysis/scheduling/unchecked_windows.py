"""Unchecked windows have quiet packets, but their camera had no analysis around their time.

Packets alone miss slow and steady motion. Normally the regular analysis of quiet cameras finds it.
That analysis stops while the database is away, while no worker starts, or while the analyst is off.
Afterwards unchecked windows are analysed in the order of the backlog. If one shows no change, those
right after it are quiet; otherwise the next one is analysed, as it would have been live.
"""

from bisect import bisect_left, bisect_right, insort
from collections import OrderedDict
from collections.abc import Collection
from operator import attrgetter

from kilocam.analysis.scheduling.camera_state import CameraQueueState
from kilocam.analysis.scheduling.types import PendingWindow

UNCHECKED_AFTER_US = 10_000_000
"""A window is unchecked if it starts this long or more after its camera's last analysed one."""
MAX_UNCHECKED = 100_000
"""The most unchecked windows of all cameras together. More would use up the memory for windows with
activity."""
MIN_UNCHECKED = 8
"""Each camera may keep this number of unchecked windows, however many cameras there are."""
_START = attrgetter("start_us")


class UncheckedWindows:
    """Holds the unchecked windows in their cameras, and lets these cameras take turns.

    Args:
        reach_us: the result of an analysis also settles the windows that start within this time.
    """

    def __init__(self, reach_us: int) -> None:
        self._reach_us = reach_us
        self._turns: OrderedDict[CameraQueueState, None] = OrderedDict()
        """Cameras in the order of their turns."""

    def add(
        self, camera: CameraQueueState, pending: PendingWindow, camera_count: int
    ) -> list[PendingWindow]:
        """Hold a window; removes and returns the oldest ones beyond the camera's limit."""
        insort(camera.unchecked, pending, key=_START)
        limit = max(MIN_UNCHECKED, MAX_UNCHECKED // camera_count)
        excess = camera.unchecked[:-limit]
        del camera.unchecked[:-limit]
        return excess

    def remove_near(
        self, camera: CameraQueueState, start_us: int, *, only_later: bool
    ) -> list[PendingWindow]:
        """Remove and return the unchecked windows within reach of an analysis at `start_us`."""
        after_us = start_us if only_later else start_us - self._reach_us
        first = bisect_right(camera.unchecked, after_us, key=_START)
        end = bisect_left(camera.unchecked, start_us + self._reach_us, key=_START)
        near = camera.unchecked[first:end]
        del camera.unchecked[first:end]
        return near

    def give_turn(self, camera: CameraQueueState) -> None:
        """Put a camera in line if it has unchecked windows; one that is in line keeps its place."""
        if camera.unchecked:
            self._turns[camera] = None

    def end_turn(self, camera: CameraQueueState) -> None:
        """Take a camera out of the line."""
        self._turns.pop(camera, None)

    def next_camera(self, paused: Collection[int]) -> CameraQueueState | None:
        """The first camera in line. Those being analysed or in a `paused` partition drop out."""
        while self._turns:
            camera = next(iter(self._turns))
            if camera.unchecked and camera.in_flight is None and camera.partition not in paused:
                return camera
            del self._turns[camera]
        return None
