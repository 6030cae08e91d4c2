"""The vehicles whose plates wait to be read. Cameras take turns. Does no I/O."""

from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass, field

from kilocam.analysis.enrichments.plates.types import is_large_enough
from kilocam.analysis.enrichments.plates.vote import PlateVote
from kilocam.analysis.enrichments.work_queue import WorkQueue
from kilocam.core import CameraKey
from kilocam.core.cache import Cache
from kilocam.core.types.geometry import Box, iou
from kilocam.core.types.plates import PLATE_LABELS
from kilocam.events.kinds.analysis_results import Contribution

MAX_VEHICLES_PER_CAMERA = 16
"""More drop a parked one, or else the one that was seen longest ago."""
MAX_REMEMBERED = 50_000
"""Events and cameras that are remembered."""
SETTLE_US = 5_000_000
"""A vote is settled with the readings that it has if no picture came for this time."""
EXPIRE_US = 600_000_000
"""A vehicle without a reading is dropped this long after its last picture."""
PARKED_US = 3_600_000_000
"""For this time a vehicle that stands where one stood before is taken for the same."""
MAX_PLACES = 64
_SAME_PLACE = 0.7


@dataclass(slots=True, kw_only=True)
class Vehicle:
    """An event whose plate is not settled; times are those of the monotonic clock."""

    key: CameraKey
    event_id: str
    vote: PlateVote = field(default_factory=PlateVote)
    seen_us: int = 0
    has_moved: bool = False

    @property
    def has_work(self) -> bool:
        """Whether it has a picture to read, or a reading to store."""
        return bool(self.vote.waiting or self.vote.readings)


@dataclass(slots=True)
class _Camera:
    picture_size: tuple[int, int] | None = None
    parked: list[tuple[Box, int]] = field(default_factory=list)
    """Where vehicles stood, and when they were last seen there."""


class PlateQueue(WorkQueue[Vehicle]):
    """Vehicles by camera. Those that have moved come first, then those with readings."""

    def __init__(self, counts: Counter[str]) -> None:
        super().__init__(counts, lambda each: each.event_id, has_work=lambda each: each.has_work)
        self._states = Cache[CameraKey, _Camera](MAX_REMEMBERED)
        self._finished = Cache[str, bool](MAX_REMEMBERED)

    def add(self, key: CameraKey, objects: Sequence[Contribution], now_us: int) -> bool:
        """Add the pictures of a window's vehicles; returns whether there are any to read."""
        is_added = False
        for each in objects:
            if each.label not in PLATE_LABELS:
                continue
            camera = self._states.get_or_make(key, _Camera)
            size = camera.picture_size
            boxes = [box for box in each.boxes if size is None or is_large_enough(box.box, size)]
            if not boxes or _stood_here(camera, each, now_us) or each.event_id in self._finished:
                continue
            vehicle = self.get(key, each.event_id) or self._open(key, each, now_us)
            vehicle.vote.offer(boxes)
            vehicle.seen_us = now_us
            vehicle.has_moved |= not each.still
            is_added = True
        return is_added

    def take(self, now_us: int) -> Vehicle | None:
        """The next vehicle that has a picture to read, or whose vote is over; it stays queued."""
        for key in self.cameras():
            due = []
            for each in self.of(key):
                idle_us = now_us - each.seen_us
                if not each.vote.readings and idle_us > EXPIRE_US:
                    self.remove(each, "expired" if each.vote.waiting else "none")
                elif each.vote.waiting or (each.vote.readings and idle_us >= SETTLE_US):
                    due.append(each)
            if due:
                self.end_turn(key)
                return max(due, key=lambda each: (each.has_moved, bool(each.vote.readings)))
        return None

    def set_picture_size(self, key: CameraKey, size: tuple[int, int]) -> None:
        """Note the size of a camera's pictures, so that small vehicles are not even decoded."""
        self._states.get_or_make(key, _Camera).picture_size = size

    def finish(self, vehicle: Vehicle, outcome: str) -> None:
        """Remove a vehicle, and take no more pictures of it."""
        self._finished.put(vehicle.event_id, True)
        self.remove(vehicle, outcome)

    def _open(self, key: CameraKey, contribution: Contribution, now_us: int) -> Vehicle:
        if len(others := self.of(key)) >= MAX_VEHICLES_PER_CAMERA:
            last = min(
                others,
                key=lambda e: (bool(e.vote.readings), bool(e.vote.waiting), e.has_moved, e.seen_us),
            )
            self.remove(last, "crowded_out" if last.has_work else "none")
        vehicle = Vehicle(key=key, event_id=contribution.event_id)
        self.put(vehicle, now_us)
        return vehicle


def _stood_here(camera: _Camera, vehicle: Contribution, now_us: int) -> bool:
    """Whether a parked vehicle is known by its place: a detector often loses and finds it again."""
    box = vehicle.boxes[-1].box
    recent = [(place, at_us) for place, at_us in camera.parked if now_us - at_us < PARKED_US]
    others = [(place, at_us) for place, at_us in recent if iou(place, box) < _SAME_PLACE]
    camera.parked = [*others, (box, now_us)][-MAX_PLACES:] if vehicle.still else others
    return vehicle.still and len(others) < len(recent)
