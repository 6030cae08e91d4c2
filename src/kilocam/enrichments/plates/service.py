"""Reads the plates of vehicles from the main stream, and stores them.

Vehicles come from stored results, of live analysis and of back-fill. The worker of OCR reads their
pictures for a share of one core. All outcomes are counted.
"""

import asyncio
import logging
from collections import Counter
from collections.abc import Awaitable, Callable, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from typing import ClassVar, Protocol

from kilocam.analysis.errors import FootageError, ModelError, WorkerError
from kilocam.analysis.interfaces import AnalysisSummary, CameraSwitch, TaskWorkers
from kilocam.analysis.pictures import PieceSource
from kilocam.analysis.retry import FAILED, AttemptOutcome, Retry, read_footage
from kilocam.analysis.throttled_service import ThrottledService
from kilocam.core import CameraKey, Clock, Window
from kilocam.core.types.analysis_results import Contribution, ResultDeferred, ResultRejected
from kilocam.core.types.camera_rules import Redactions
from kilocam.enrichments.plates.queue import PlateQueue, Vehicle
from kilocam.enrichments.plates.types import PlateOutcome, PlateTask

_log = logging.getLogger(__name__)


class PlateStorage(Protocol):
    """Implemented over `events.EnrichmentStore`; calls may raise `ResultRejected`."""

    async def needs_plate(self, key: CameraKey, event_id: str) -> bool:
        """Whether an event exists and has no plate."""
        ...

    async def save_plate(self, key: CameraKey, event_id: str, plate: str) -> bool:
        """Save the plate of an event; False if the event is gone or has one."""
        ...


@dataclass(frozen=True, slots=True, kw_only=True)
class PlateOptions:
    """CPU share and limits of reading plates."""

    core_share: float = 0.25
    """Share of one core."""
    min_core_share: float = 0.02
    """Share of one core while detection is overloaded."""
    read_us: int = 600_000
    """Length of footage to fetch, from the time of the picture."""
    read_timeout_s: float = 10.0
    check_every_s: float = 1.0
    """Between two looks for votes that are over."""


@dataclass(slots=True)
class PlateService(ThrottledService[Vehicle]):
    """Reads the plates of the vehicles in stored windows. An `AnalysisObserver`."""

    name: ClassVar[str] = "reading plates"
    footage: PieceSource
    readers: TaskWorkers[PlateTask, PlateOutcome]
    sink: PlateStorage
    clock: Clock
    is_on: CameraSwitch
    masks_of: Callable[[CameraKey], Awaitable[Redactions]]
    options: PlateOptions = field(default_factory=PlateOptions)
    counts: Counter[str] = field(default_factory=Counter)
    """Vehicles (`wished`) end as `kept`, `none` (no plate), `needless`, `off`, `crowded_out`,
    `expired`, `refused` or `unkept`. Pictures are `read`, `unreadable` or `failed`. `cost_us` is a
    total."""
    problem: str = ""
    """Why no plates are read; empty if they are."""
    _key_frames_only: bool = field(init=False, default=False)
    _queue: PlateQueue = field(init=False)
    _wake: asyncio.Event = field(init=False, default_factory=asyncio.Event)
    _retry: Retry = field(init=False)

    def __post_init__(self) -> None:
        self._queue = PlateQueue(self.counts)
        self._retry = Retry(self.options.read_timeout_s)

    def looked(self, summary: AnalysisSummary) -> None:
        """Note whether detection is overloaded."""
        self._key_frames_only = summary.key_frames_only

    def dropped(self, partition: int) -> None:
        """Keep the vehicles: the new owner of the partition does not have them."""

    def add_objects(self, window: Window, objects: Sequence[Contribution]) -> None:
        """Queue the vehicles of a stored window."""
        if self._queue.add(window.key, objects, self.clock.monotonic_us()):
            self._wake.set()

    @property
    def _core_share(self) -> float:
        return self.options.min_core_share if self._key_frames_only else self.options.core_share

    async def _next_request(self) -> Vehicle | None:
        return self._queue.take(self.clock.monotonic_us())

    async def _wait_for_request(self) -> None:
        with suppress(TimeoutError):
            async with asyncio.timeout(self.options.check_every_s if self._queue else None):
                await self._wake.wait()

    async def _process(self, request: Vehicle) -> int | None:
        """Read one picture, and store the plate if it is settled. Returns the CPU time."""
        try:
            masks = await self._retry.attempt("reading options", self._check(request))
            if masks is None or isinstance(masks, AttemptOutcome):
                return 0
            is_over = not request.vote.waiting
            cost_us = 0 if is_over else await self._read(request, masks)
            if is_over or request.vote.is_settled:
                await self._store(request)
        except (ResultDeferred, ResultRejected) as error:
            self._queue.finish(request, "refused")
            _log.warning("camera %s: a plate was not stored: %s", request.key, error)
            return 0
        return cost_us

    async def _check(self, vehicle: Vehicle) -> Redactions | None:
        """The masks of the vehicle's camera; None if its plate is not wanted."""
        if not await self.is_on(vehicle.key):
            self._queue.finish(vehicle, "off")
            return None
        if not await self.sink.needs_plate(vehicle.key, vehicle.event_id):
            self._queue.finish(vehicle, "needless")  # such as a parked car after a restart
            return None
        return await self.masks_of(vehicle.key)

    async def _read(self, vehicle: Vehicle, masks: Redactions) -> int | None:
        key, box, options = vehicle.key, vehicle.vote.take(), self.options
        areas = tuple(each for each in masks if not isinstance(each, str))
        try:
            footage = await read_footage(
                self.footage, key, box.at_us, box.at_us + options.read_us, options.read_timeout_s
            )
            outcome = await self.readers.do(
                PlateTask(key=key, at_us=box.at_us, box=box.box, masks=areas, footage=footage)
            )
        except FootageError:
            self.counts["unreadable"] += 1
        except WorkerError as error:
            self.counts["failed"] += 1
            _log.warning("reading a plate failed, the picture is skipped: %s", error)
        except ModelError as error:
            self.counts["failed"] += 1
            await self._pause(error)
            return 0
        else:
            self.problem = ""
            self.counts["read"] += 1
            self.counts["cost_us"] += outcome.cost_us
            self._queue.set_picture_size(key, outcome.picture_size)
            vehicle.vote.add(box, outcome.reading)
            return outcome.cost_us
        vehicle.vote.add(box, None)
        return None

    async def _store(self, vehicle: Vehicle) -> None:
        if not (plate := vehicle.vote.plate):
            self._queue.finish(vehicle, "none")
            return
        stored = await self._retry.attempt_repeatedly(
            "storing a plate", lambda: self.sink.save_plate(vehicle.key, vehicle.event_id, plate)
        )
        if stored is FAILED:
            self._queue.remove(vehicle, "unkept")
        else:
            self._queue.finish(vehicle, "kept" if stored else "needless")
