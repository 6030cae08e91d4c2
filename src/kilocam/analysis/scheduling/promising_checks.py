"""Gives extra analyses to the cameras of a large fleet at which a visit is likely.

The live queue gives all quiet cameras equal turns. With many cameras of high resolution these turns
take all the time, and a camera with people would wait as long as an empty one. So each new window
gets a worth: its camera's wait and weight, times the odds of a visit, divided by the CPU time of a
check. A window may go before the turn of a high-resolution camera of less worth, whose worth grows
meanwhile. Cameras with small pictures always keep their turns.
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
"""Share of the workers' time for early checks. A camera is checked before its turn only if that
fits into its equal part of this share."""
RECENT_US = 600_000_000
"""A camera's last moving object counts as recent for this long."""
RECENT_ODDS = MOTION_ODDS = 8
"""Factor by which a visit is likelier after a recent one, or while the picture shows a change."""
ACTIVITY_ODDS = 3
"""Factor by which a visit is likelier if the packets are larger than in 6 of 7 quiet windows."""
STRONG_ACTIVITY_ODDS = 32
"""Factor by which a visit is likelier if the packets are larger than in 99 of 100 quiet windows."""
_RECENT_TURNS = 0.5
"""Cameras with a recent visit together get this number of turns for each turn of all others. Their
odds therefore fall if many cameras had a visit."""
MAX_FOLLOWED_PER_WORKER = 3
"""If more cameras for each worker show moving objects, none is followed between key frames."""
MAX_MOTION_LOAD = 0.6
"""If motion takes a larger share of the workers' time, no camera is followed between key frames."""
MAX_FAVOURED_PER_WORKER = 6
"""Up to this number of cameras with moving objects for each worker, the key frames of a
low-resolution camera with a visit go first."""
MAX_FAVOURED_LOAD = 0.8
"""Such key frames go first only while motion takes less than this share of the workers' time."""
MAX_VISIT_US = 60_000_000
"""Motion that lasts longer than this is no visit, but a place that is always busy."""
MAX_CHEAP_PIXELS = 1280 * 720
"""A camera whose pictures have more pixels than this is costly to decode."""
WORKERS_PER_COSTLY = 2
"""Workers needed for each costly camera that is followed while other cameras wait. Following one of
its windows costs as much as 25 checks, so it is followed only during a visit."""
_LOAD_WEIGHT = 0.2
_FRESH_US = 1_000_000
_DETECTION_US = 20_000
"""Rough CPU time of the detector for one picture. It also stands in for the cost of a camera's
check until that is measured."""
_FOOTAGE_PER_CHECK_US = 250_000
"""Decoding all pictures of this much footage costs about as much as the check of a key frame."""
_OFFLINE_US = 10_000_000
"""A camera without a new window for this long is offline; its last objects do not count as
moving."""
_MAX_COST_GROWTH = 1.2
"""A camera's estimated check cost rises by at most this factor at a time. An occasional check also
runs the detector, and says little about the cost of the next one."""


class _Candidate(NamedTuple):
    rank: float
    order: int
    camera: CameraQueueState
    window: PendingWindow

    def is_waiting(self, now_us: int) -> bool:
        is_fresh = self.camera.active or now_us - self.window.offered_us < _FRESH_US
        return is_fresh and self.camera.newest is self.window and self.camera.in_flight is None


class PromisingChecks:
    """Ranks the cameras' newest windows by worth; it is inactive until `record_load` is called."""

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
        """Whether motion in this camera goes first, and is followed as at the step `MEDIUM`."""
        if _is_cheap(camera) or self._load.has_time:
            return self._follows_motion
        return self._follows_costly and _was_quiet_lately(camera)

    def record_load(self, load: float, now_us: int) -> None:
        """Update which cameras are followed and favoured; call it about once a second.

        `load` is the share of the workers' time that live analysis took since the last call.
        """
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
        """Record the cost of a live analysis; `is_check` if the camera was quiet and still is."""
        self._cost_us += cost_us
        if is_check:
            most_us = _MAX_COST_GROWTH * camera.check_cost_us or math.inf
            camera.check_cost_us = min(cost_us, most_us)
            camera.unchanged_us = camera.last_analysis_us
        else:
            self._motion_cost_us += cost_us

    def add(self, camera: CameraQueueState) -> None:
        """Make a camera's newest window a candidate for an early check, if it is worth enough."""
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
        """Whether follow-ups of windows with motion go before the camera whose turn it is."""
        return in_turn is None or (self._follows_motion and _can_wait(in_turn))

    def _worth(self, camera: CameraQueueState, now_us: int) -> float:
        waited_us = (now_us - camera.last_analysis_us) * self._options.weight(camera.key)
        if camera.active:
            is_cheap_visit = _is_cheap(camera) and _was_quiet_lately(camera)
            if self.follows(camera) or (self._favours_visits and is_cheap_visit):
                return math.inf
            return MOTION_ODDS * waited_us / (camera.check_cost_us + _DETECTION_US)
        odds, cost_us = _packet_odds(camera), camera.check_cost_us or _DETECTION_US
        if odds < STRONG_ACTIVITY_ODDS:  # else a visitor may be gone at the next key frame
            cost_us *= _lead_factor(camera)
        odds *= self._recent_odds if _is_recent(camera, now_us) else 1
        return odds * waited_us / cost_us


def _lead_factor(camera: CameraQueueState) -> float:
    """How many times dearer the check of a camera's newest window is than that of a key frame."""
    assert camera.newest is not None
    return 1 if _is_cheap(camera) else 1 + camera.newest.lead_us / _FOOTAGE_PER_CHECK_US


def _is_cheap(camera: CameraQueueState) -> bool:
    return camera.pixel_count <= MAX_CHEAP_PIXELS


def _was_quiet_lately(camera: CameraQueueState) -> bool:
    return camera.last_analysis_us - camera.unchanged_us < MAX_VISIT_US


def _is_recent(camera: CameraQueueState, now_us: int) -> bool:
    return bool(camera.object_us) and now_us - camera.object_us < RECENT_US


def _packet_odds(camera: CameraQueueState) -> float:
    """The factor by which the packets of the camera's newest window make a visit likelier.

    A camera without a baseline is compared with its first windows, because learning one takes
    minutes on a loaded machine.
    """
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
