"""Decides which camera the second detector examines next; callers pass the time in."""

from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass
from typing import override

from kilocam.analysis.detection.unexplained_motion import UnexplainedMotion
from kilocam.analysis.enrichments.work_queue import WorkQueue
from kilocam.core import CameraKey, Window
from kilocam.events.kinds.analysis_results import Contribution

MAX_WAIT_US = 20_000_000
"""The events around an older picture are not in memory for much longer, so it is dropped."""
MAX_CREDIT_US = 600_000_000
"""A camera deserves a look by the time since its last one, up to this ..."""
NIGHT_WEIGHT, NO_OBJECT_WEIGHT, FOLLOW_WEIGHT = 20, 4, 100
"""... times these: at night, with no object at all or travelling motion without one, and while
the last look has found one."""
MAX_MISSES = 9
"""Each look in a row without an object lowers the weight, so that a tree does not get them all."""


@dataclass(frozen=True, slots=True, kw_only=True)
class SecondDetectorRequest:
    """The newest key frame of a camera with unexplained motion."""

    window: Window
    motion: UnexplainedMotion
    requested_us: int

    @property
    def key(self) -> CameraKey:
        """The camera."""
        return self.window.key


@dataclass(slots=True)
class _Camera:
    looked_us: int
    misses: int = 0
    has_found: bool = False
    doubtful: Sequence[Contribution] = ()


class SecondDetectorQueue(WorkQueue[SecondDetectorRequest]):
    """One request for each camera; `counts` gets `wished`, `replaced` and `expired`."""

    def __init__(self, counts: Counter[str]) -> None:
        super().__init__(counts, lambda _: None)
        self._states: dict[CameraKey, _Camera] = {}

    def add(self, request: SecondDetectorRequest) -> None:
        """Add a request; it replaces the earlier one of its camera."""
        self.put(request, request.requested_us)
        self._states.setdefault(request.key, _Camera(request.requested_us - MAX_CREDIT_US))

    def take(self, now_us: int) -> SecondDetectorRequest | None:
        """Remove and return the request that deserves a look most."""
        self.remove_where(lambda each: now_us - each.requested_us > MAX_WAIT_US, "expired")
        request = max(self.ready(), key=lambda each: self._priority(each, now_us), default=None)
        if request is None:
            return None
        self._states[request.key].looked_us = now_us
        return self.remove(request)

    def note_result(
        self, key: CameraKey, *, has_found: bool, doubtful: Sequence[Contribution] = ()
    ) -> None:
        """Record whether a look has found an object, and those that the next one must confirm."""
        if (camera := self._states.get(key)) is not None:
            camera.has_found = has_found or (bool(doubtful) and not camera.doubtful)
            camera.doubtful = doubtful
            camera.misses = 0 if has_found else min(camera.misses + 1, MAX_MISSES)

    def doubtful(self, key: CameraKey) -> Sequence[Contribution]:
        """The objects of the camera's last look that got no event."""
        return self._states[key].doubtful

    def knows(self, key: CameraKey) -> bool:
        """Whether a camera had a request under the present lease of its partition."""
        return key in self._states

    @override
    def drop(self, partition: int, outcome: str = "expired") -> None:
        super().drop(partition, outcome)
        self._states = {k: each for k, each in self._states.items() if not k.is_in(partition)}

    def _priority(self, request: SecondDetectorRequest, now_us: int) -> float:
        camera, motion = self._states[request.key], request.motion
        waited_us = now_us - camera.looked_us
        weight = (NIGHT_WEIGHT if motion.is_night else 1) * (
            NO_OBJECT_WEIGHT if motion.is_all or motion.is_travelling else 1
        )
        if camera.has_found and waited_us <= MAX_WAIT_US:
            weight *= FOLLOW_WEIGHT
        return min(waited_us, MAX_CREDIT_US) * weight / (1 + camera.misses)
