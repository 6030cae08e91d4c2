"""Decides which camera gets the next strong look. Pure: callers pass the time in."""

from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass

from kilocam.analysis.detection.unexplained_motion import UnexplainedMotion
from kilocam.core import CameraKey, Window
from kilocam.core.types.analysis_results import Contribution

MAX_WAIT_US = 20_000_000
"""The events around an older picture are not in memory for much longer, so it is dropped."""
MAX_CREDIT_US = 600_000_000
"""A camera deserves a look by the time since its last one, up to this ..."""
NIGHT_WEIGHT, NO_OBJECT_WEIGHT, FOLLOW_WEIGHT = 20, 4, 100
"""... times these: at night, with no object at all, and while the last look has found one."""
MAX_MISSES = 9
"""Each look in a row without an object lowers the weight, so that a tree does not get them all."""


@dataclass(frozen=True, slots=True, kw_only=True)
class StrongLookRequest:
    """The newest key frame of a camera with unexplained motion."""

    window: Window
    motion: UnexplainedMotion
    requested_us: int


@dataclass(slots=True)
class _Camera:
    looked_us: int
    misses: int = 0
    has_found: bool = False
    doubtful: Sequence[Contribution] = ()


class StrongLookQueue:
    """One request for each camera; `counts` gets `wished`, `replaced` and `expired`."""

    def __init__(self, counts: Counter[str]) -> None:
        self._counts = counts
        self._waiting: dict[CameraKey, StrongLookRequest] = {}
        self._cameras: dict[CameraKey, _Camera] = {}

    def add(self, request: StrongLookRequest) -> None:
        """Add a request; it replaces the earlier one of its camera."""
        key = request.window.key
        self._counts["wished"] += 1
        self._counts["replaced"] += key in self._waiting
        self._waiting[key] = request
        self._cameras.setdefault(key, _Camera(request.requested_us - MAX_CREDIT_US))

    def take(self, now_us: int) -> StrongLookRequest | None:
        """Remove and return the request that deserves a look most."""
        for key, request in list(self._waiting.items()):
            if now_us - request.requested_us > MAX_WAIT_US:
                del self._waiting[key]
                self._counts["expired"] += 1
        if not self._waiting:
            return None
        key = max(self._waiting, key=lambda key: self._priority(key, now_us))
        self._cameras[key].looked_us = now_us
        return self._waiting.pop(key)

    def note_result(
        self, key: CameraKey, *, has_found: bool, doubtful: Sequence[Contribution] = ()
    ) -> None:
        """Record whether a look has found an object, and those that the next one must confirm."""
        if (camera := self._cameras.get(key)) is not None:
            camera.has_found = has_found or (bool(doubtful) and not camera.doubtful)
            camera.doubtful = doubtful
            camera.misses = 0 if has_found else min(camera.misses + 1, MAX_MISSES)

    def doubtful(self, key: CameraKey) -> Sequence[Contribution]:
        """The objects of the camera's last look that got no event."""
        return self._cameras[key].doubtful

    def knows(self, key: CameraKey) -> bool:
        """Whether a camera had a request under the present lease of its partition."""
        return key in self._cameras

    def drop_partition(self, partition: int) -> None:
        """Forget the cameras of a partition."""
        for key in [key for key in self._cameras if key.is_in(partition)]:
            del self._cameras[key]
            self._counts["expired"] += self._waiting.pop(key, None) is not None

    def _priority(self, key: CameraKey, now_us: int) -> float:
        camera, motion = self._cameras[key], self._waiting[key].motion
        waited_us = now_us - camera.looked_us
        weight = (NIGHT_WEIGHT if motion.is_night else 1) * (
            NO_OBJECT_WEIGHT if motion.is_all else 1
        )
        if camera.has_found and waited_us <= MAX_WAIT_US:
            weight *= FOLLOW_WEIGHT
        return min(waited_us, MAX_CREDIT_US) * weight / (1 + camera.misses)
