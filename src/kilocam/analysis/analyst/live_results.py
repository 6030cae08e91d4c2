"""Stores the results of live analysis: objects, and faults of pictures."""

import logging
from collections.abc import Callable, Sequence
from functools import partial
from typing import override

from kilocam.analysis import PIPELINE_VERSION
from kilocam.analysis.health.service import PictureHealthService
from kilocam.core import CameraKey, Window
from kilocam.core.database import TenantDatabase
from kilocam.events import (
    CameraFaultStore,
    DisabledClassLog,
    EventsNotFound,
    InvalidEventRequest,
    WindowWriter,
)
from kilocam.events.backfill.skipped_windows import read_objects
from kilocam.events.kinds.analysis_results import (
    Contribution,
    ResultRejected,
    UnwrittenResults,
    WindowResult,
)
from kilocam.events.kinds.reported_events import FaultVerdict
from kilocam.fleet import FleetNotFound
from kilocam.fleet.rules import find_cameras_with_rules, load_camera_rules
from kilocam.fleet.views.history import ViewHistory
from kilocam.fleet.views.store import ViewStore
from kilocam.fleet.watched_cameras import load_watched_cameras

_log = logging.getLogger(__name__)


class LiveResultStorage(WindowWriter):
    """Stores the results of live analysis, and notes which classes were disabled for them."""

    def __init__(self, database: TenantDatabase, disabled_classes: DisabledClassLog) -> None:
        super().__init__(
            database,
            PIPELINE_VERSION,
            rules_of=load_camera_rules,
            with_rules=find_cameras_with_rules,
        )
        self._disabled_classes = disabled_classes
        self.on_saved: Callable[[Window, Sequence[Contribution]], None] = lambda *_: None
        """Gets the objects of each window that `write_all` has written."""

    @override
    async def write_all(self, results: Sequence[WindowResult]) -> None:
        """Record disabled classes, then write; earlier results are replaced."""
        await self._disabled_classes.save([each.window for each in results])
        await super().write_all(results)
        for each in results:
            self.on_saved(each.window, each.objects)

    @override
    async def write_many(self, results: Sequence[WindowResult]) -> UnwrittenResults:
        """Record disabled classes, then write many windows."""
        await self._disabled_classes.save([each.window for each in results])
        return await super().write_many(results)

    @override
    async def add_objects(self, window: Window, objects: Sequence[Contribution]) -> None:
        """Store the objects that the second detector found, and pass them to `on_saved`."""
        await super().add_objects(window, objects)
        self.on_saved(window, objects)

    async def load_objects(self, key: CameraKey, from_us: int, to_us: int) -> list[Contribution]:
        """The stored detections of the windows in a range."""
        return await read_objects(self._database, key, from_us, to_us)


def picture_health_service(database: TenantDatabase) -> PictureHealthService:
    """Build the service that finds faults of pictures, such as a covered or moved camera.

    It stores no faults of cameras with `health = false`.
    """
    store, views = CameraFaultStore(database), ViewStore(database)

    async def save(tenant: str, verdicts: Sequence[FaultVerdict]) -> Sequence[FaultVerdict]:
        try:
            # After a start each camera reports that it has no faults; these begin no event.
            if any(each.is_present for each in verdicts):
                watched = await load_watched_cameras(database, tenant)
                verdicts = [e for e in verdicts if e.key.camera in watched or not e.is_present]
            turned = await store.apply(tenant, verdicts)
            for each in verdicts:
                if each.label == "moved" and each not in turned:
                    await views.change(each.key, partial(_note_shift, each))
        except FleetNotFound, EventsNotFound:
            return ()  # the tenant was deleted
        except (ResultRejected, InvalidEventRequest) as error:
            _log.warning("tenant %s: faults of pictures cannot be stored: %s", tenant, error)
            return ()
        return turned

    return PictureHealthService(save, store)


def _note_shift(moved: FaultVerdict, history: ViewHistory) -> ViewHistory:
    if moved.is_present:
        return history.shift(moved.since_us)
    return history.end_shift(moved.since_us, moved.view_since_us)
