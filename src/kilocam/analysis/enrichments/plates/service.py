"""Reads the plates of vehicles from the main stream, and stores them.

Vehicles come from stored results, of live analysis and of back-fill. The worker of OCR reads their
pictures.
"""

from collections.abc import Awaitable, Callable, Iterator, Sequence
from dataclasses import dataclass
from typing import Protocol, override

from kilocam.analysis.enrichments.declaration import EnrichmentService, Failure
from kilocam.analysis.enrichments.plates.queue import PlateQueue, Vehicle
from kilocam.analysis.enrichments.plates.types import PlateOutcome, PlateTask
from kilocam.analysis.interfaces import TaskWorkers
from kilocam.core import CameraKey, Window
from kilocam.core.types.camera_rules import Redactions
from kilocam.core.types.geometry import Box
from kilocam.events.kinds.analysis_results import Contribution
from kilocam.events.kinds.stored_analysis import StoredAnalysis


class PlateStorage(Protocol):
    """Implemented over `events.EnrichmentStore`; calls may raise `ResultRejected`."""

    async def needs_plate(self, key: CameraKey, event_id: str) -> bool:
        """Whether an event exists and has no plate."""

    async def save_plate(
        self, key: CameraKey, event_id: str, plate: str, *, boxes: Sequence[Box]
    ) -> bool:
        """Save the plate of an event; False if the event is gone or has one."""


@dataclass(eq=False)
class PlateService(EnrichmentService[Vehicle]):
    """A request is one step of a vehicle's vote.

    Vehicles (`wished`) end as `kept`, `none` (no plate), `needless`, `off`, `crowded_out`,
    `expired`, `refused` or `unkept`. Pictures are `read`, `unreadable` or `failed`.
    """

    readers: TaskWorkers[PlateTask, PlateOutcome]
    sink: PlateStorage
    masks_of: Callable[[CameraKey], Awaitable[Redactions]]

    def __post_init__(self) -> None:
        self._queue = PlateQueue(self.counts)
        self.queues = (self._queue,)

    @override
    def add_objects(self, window: Window, objects: Sequence[Contribution]) -> None:
        if self._queue.add(window.key, objects, self.clock.monotonic_us()):
            self.wake.set()

    @override
    def catch_up(self, stored: StoredAnalysis) -> Iterator[None]:
        for each in stored.events:
            now_us = self.clock.monotonic_us()
            if not each.has_plate and self._queue.add(stored.key, [each.contribution], now_us):
                yield

    @override
    async def take(self) -> Vehicle | None:
        return self._queue.take(self.clock.monotonic_us())

    @override
    async def run(self, request: Vehicle) -> None:
        key, event, vote = request.key, request.event_id, request.vote
        if not await self.load("loading a vehicle", self.sink.needs_plate(key, event)):
            self._queue.finish(request, "needless")  # such as a parked car after a restart
            return
        if vote.waiting:
            await self._read(request)
            if not vote.is_settled:
                return
        if self.is_erased(key, vote.tried_us):
            self._queue.remove(request, "none")  # a later picture begins a new vote
            return
        if not (plate := vote.plate):
            self._queue.finish(request, "none")
            return
        is_new = await self.store(
            "storing a plate", lambda: self.sink.save_plate(key, event, plate, boxes=vote.boxes)
        )
        self._queue.finish(request, "kept" if is_new else "needless")

    @override
    def fail(self, request: Vehicle, failure: Failure) -> None:
        if failure in ("off", "refused"):
            self._queue.finish(request, failure)
        elif failure == "unkept":
            self._queue.remove(request, failure)  # a later picture adds it again
        elif failure != "away":
            super().fail(request, failure)

    async def _read(self, vehicle: Vehicle) -> None:
        key = vehicle.key
        masks = await self.load("loading masks", self.masks_of(key))
        box, reading = vehicle.vote.take(), None
        areas = tuple(each for each in masks if not isinstance(each, str))
        try:
            footage = await self.read_picture(key, box.at_us)
            task = PlateTask(key=key, at_us=box.at_us, box=box.box, masks=areas, footage=footage)
            outcome = await self.compute(self.readers, task)
            self.counts["read"] += 1
            self._queue.set_picture_size(key, outcome.picture_size)
            reading = outcome.reading
        finally:
            vehicle.vote.add(box, reading)
