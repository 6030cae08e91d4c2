"""Connects the checks of pictures in an analyst with the database."""

import logging
from collections.abc import Sequence
from functools import partial

from kilocam.analysis.health.service import PictureHealthService
from kilocam.core.database import TenantDatabase
from kilocam.events import CameraFaultStore, EventsNotFound, InvalidEventRequest
from kilocam.events.kinds.analysis_results import ResultRejected
from kilocam.events.kinds.reported_events import FaultVerdict
from kilocam.fleet import FleetNotFound
from kilocam.fleet.views.history import ViewHistory
from kilocam.fleet.views.store import ViewStore
from kilocam.fleet.watched_cameras import load_watched_cameras

_log = logging.getLogger(__name__)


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
