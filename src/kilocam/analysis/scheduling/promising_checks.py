"""Spends the time of a large fleet where visits are likely, beyond its step of effort.

The live queue gives all quiet cameras the same turns. Among many large cameras these turns take all
time, and a camera with people would wait as long as an empty one. So each new window gets a worth:
its camera's wait and weight, times the odds of a visit, divided by the CPU time of a check. It may
go before a large camera of less worth, whose worth grows meanwhile. Small cameras keep their turns.
"""

import heapq
import math
from collections.abc import Collection
from typing import NamedTuple

from kilocam.analysis.scheduling.activity_threshold import MAX_LEVEL
from kilocam.analysis.scheduling.camera_state import CameraQueueState
from kilocam.analysis.scheduling.load_control import LoadControl
from kilocam.analysis.scheduling.options import SchedulerOptions
from kilocam.analysis.scheduling.types import PendingWindow
from kilocam.cameras.types.analysis_effort import Effort

CHECK_SHARE = 0.5
"""Of the workers' time. A camera is checked before its turn if that fits into its part of it."""
RECENT_US = 600_000_000
RECENT_ODDS = MOTION_ODDS = 8
"""A visit counts as so much likelier soon after another one, and in a changed picture ..."""
ACTIVITY_ODDS, STRONG_ACTIVITY_ODDS = 3, 32
"""... with packets that one in seven quiet windows has, and one in a hundred."""
_RECENT_TURNS = 0.5
"""For each turn of all others. The odds of recent visits fall if many cameras had one."""
MAX_FOLLOWED_PER_WORKER = 3
MAX_MOTION_LOAD = 0.6
"""With more cameras that show moving objects, or more of the workers' time for motion, none is
followed."""
MAX_FAVOURED_PER_WORKER, MAX_FAVOURED_LOAD = 6, 0.8
"""Up to these, the key frames of a cheap camera with a visit still go first."""
MAX_VISIT_US = 60_000_000
"""Motion that lasts longer is that of a busy place."""
MAX_CHEAP_PIXELS = 1280 * 720
WORKERS_PER_COSTLY = 2
"""Following a window of larger pictures costs as much as 25 checks. While others wait, each such
camera needs so many workers, and is followed only during a visit."""
_LOAD_WEIGHT = 0.2
_FRESH_US = 1_000_000
_DETECTION_US = 20_000
"""Roughly, for one picture. A camera's first analysis has one."""
_OFFLINE_US = 10_000_000
"""The last objects of a camera without newer windows do not count as moving."""
_MAX_COST_GROWTH = 1.2
"""Now and then a check also runs the detector, which says little about the next one."""


class _Candidate(NamedTuple):
    rank: float
    order: int
    camera: CameraQueueState
    window: PendingWindow

    def is_waiting(self, now_us: int) -> bool:
        is_fresh = self.camera.active or now_us - self.window.offered_us < _FRESH_US
        return is_fresh and self.camera.newest is self.window and self.camera.in_flight is None


class PromisingChecks:
    """The newest windows by their worth. It has none until `record_load` is called regularly."""

    def __init__(
        self, options: SchedulerOptions, cameras: Collection[CameraQueueState], load: LoadControl
    ) -> None:
        self._options = options
        self._cameras = cameras
        self._load = load
        self._candidates: list[_Candidate] = []
        self._order = 0
        self._min_worth: float | None = None
        self._cost_us = self._motion_cost_us = 0
        self._motion_load = 0.0
        self._follows_motion = self._follows_costly = self._favours_visits = False
        self._recent_odds: float = RECENT_ODDS

    def follows(self, camera: CameraQueueState) -> bool:
        """Whether its motion goes first, and is analysed as at the step `MEDIUM`."""
        if _is_cheap(camera) or self._load.has_time:
            return self._follows_motion
        return self._follows_costly and _was_quiet_lately(camera)

    def record_load(self, load: float, now_us: int) -> None:
        """End a period of about a second, in which live analysis took this share of the time."""
        options = self._options
        motion_load = load * (self._motion_cost_us / self._cost_us if self._cost_us else 1)
        self._motion_load += _LOAD_WEIGHT * (motion_load - self._motion_load)
        self._cost_us = self._motion_cost_us = 0
        if not options.effort.reaches(Effort.HIGH):
            return
        self._min_worth = len(self._cameras) / (CHECK_SHARE * options.workers)
        moving = [
            camera
            for camera in self._cameras
            if camera.shows_objects and now_us - camera.latest_us < _OFFLINE_US
        ]
        self._follows_motion = (
            self._motion_load < MAX_MOTION_LOAD
            and len(moving) <= MAX_FOLLOWED_PER_WORKER * options.workers
        )
        self._favours_visits = (
            self._motion_load < MAX_FAVOURED_LOAD
            and len(moving) <= MAX_FAVOURED_PER_WORKER * options.workers
        )
        needed = WORKERS_PER_COSTLY * sum(not _is_cheap(each) for each in moving)
        self._follows_costly = self._follows_motion and needed <= options.workers
        recent_count = sum(_is_recent(camera, now_us) for camera in self._cameras)
        odds = _RECENT_TURNS * (len(self._cameras) - recent_count) / max(1, recent_count)
        self._recent_odds = min(max(1, odds), RECENT_ODDS)
        self._candidates = sorted(each for each in self._candidates if each.is_waiting(now_us))

    def record_analysis(self, camera: CameraQueueState, cost_us: int, *, is_check: bool) -> None:
        """Record a live analysis; `is_check`: the camera was quiet, and still is."""
        self._cost_us += cost_us
        if is_check:
            most_us = _MAX_COST_GROWTH * camera.check_cost_us or math.inf
            camera.check_cost_us = min(cost_us, most_us)
            camera.unchanged_us = camera.last_look_us
        else:
            self._motion_cost_us += cost_us

    def add(self, camera: CameraQueueState) -> None:
        """Consider the newest window of a free camera."""
        window = camera.newest
        if self._min_worth is None or window is None or window.left_to_camera:
            return
        if (worth := self._worth(camera, window.offered_us)) >= self._min_worth:
            self._order += 1
            heapq.heappush(self._candidates, _Candidate(-worth, self._order, camera, window))

    def choose(self, in_turn: CameraQueueState | None, now_us: int) -> CameraQueueState | None:
        """The camera to analyse: the one whose turn it is, or one of more worth."""
        while self._candidates and not self._candidates[0].is_waiting(now_us):
            heapq.heappop(self._candidates)
        if not self._candidates:
            return in_turn
        best = self._candidates[0]
        if in_turn is None or (_can_wait(in_turn) and -best.rank > self._worth(in_turn, now_us)):
            return best.camera
        return in_turn

    def yields_to_follow_ups(self, in_turn: CameraQueueState | None) -> bool:
        """Whether the rest of a window with motion goes before the camera whose turn it is."""
        return in_turn is None or (self._follows_motion and _can_wait(in_turn))

    def _worth(self, camera: CameraQueueState, now_us: int) -> float:
        waited_us = (now_us - camera.last_look_us) * self._options.weight(camera.key)
        if camera.active:
            is_cheap_visit = _is_cheap(camera) and _was_quiet_lately(camera)
            if self.follows(camera) or (self._favours_visits and is_cheap_visit):
                return math.inf
            return MOTION_ODDS * waited_us / (camera.check_cost_us + _DETECTION_US)
        odds = _packet_odds(camera) * (self._recent_odds if _is_recent(camera, now_us) else 1)
        return odds * waited_us / (camera.check_cost_us or _DETECTION_US)


def _is_cheap(camera: CameraQueueState) -> bool:
    return camera.pixel_count <= MAX_CHEAP_PIXELS


def _was_quiet_lately(camera: CameraQueueState) -> bool:
    return camera.last_look_us - camera.unchanged_us < MAX_VISIT_US


def _is_recent(camera: CameraQueueState, now_us: int) -> bool:
    return bool(camera.object_us) and now_us - camera.object_us < RECENT_US


def _packet_odds(camera: CameraQueueState) -> int:
    """A new camera is compared with its first windows: a full machine learns for minutes."""
    window, exceeds = camera.newest, camera.threshold.exceeds_first_windows
    assert window is not None
    complexity = window.complexity[0]  # 0 if it is not known
    if not (window.stands_out or exceeds(complexity)):
        return 1
    is_strong = window.has_onset or (complexity > 0 and exceeds(complexity, MAX_LEVEL))
    return STRONG_ACTIVITY_ODDS if is_strong else ACTIVITY_ODDS


def _can_wait(camera: CameraQueueState) -> bool:
    is_triggered = camera.newest is not None and camera.newest.is_triggered
    return camera.prefers_fresh and not (camera.active or is_triggered)
