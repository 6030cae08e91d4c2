"""Stores the view history of each camera."""

import re
from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import dataclass

from kilocam.core import CameraKey, group_values
from kilocam.core.database import Row, TenantDatabase, Transaction
from kilocam.core.database.named_queries import load_queries
from kilocam.core.types.turned_away import TimeRanges
from kilocam.fleet.documents import change_document, list_documents, put_document
from kilocam.fleet.errors import FleetConflict
from kilocam.fleet.event_sourcing import fetch_tenant_rows, tenant_transaction
from kilocam.fleet.views.history import ViewHistory

_SQL = load_queries("kilocam.fleet.views")
SITE_MASK_NAME = re.compile(r"site-\d+")
"""Names of rules that were copied from a site."""


@dataclass(frozen=True, slots=True)
class WatchedCameras:
    """The cameras of a tenant whose position matters now."""

    all: frozenset[str]
    arriving: frozenset[str]
    back_us: dict[str, int]
    """When each camera that visits a preset has to turn back."""


class ViewStore:
    """The view histories of all tenants; methods raise `FleetUnavailable` without the database."""

    def __init__(self, database: TenantDatabase) -> None:
        self._database = database

    async def load(self, key: CameraKey) -> tuple[ViewHistory, Sequence[int]]:
        """The history of a camera, and when each of its masks was saved."""
        async with tenant_transaction(self._database, key.tenant) as transaction:
            history = await _load(transaction, key)
            return history, _mask_times(history, await _load_masks(transaction, key))

    async def change(
        self, key: CameraKey, edit: Callable[[ViewHistory], ViewHistory]
    ) -> ViewHistory:
        """Store the result of `edit`, and return it; simultaneous changes wait for each other."""
        async with tenant_transaction(self._database, key.tenant) as transaction:
            if not await list_documents(transaction, key.tenant, ViewHistory, [key.camera]):
                if edit(empty := ViewHistory(id=key.camera)) == empty:
                    return empty
                with suppress(FleetConflict):
                    await put_document(transaction, key.tenant, empty, replace=False)
            masks_us = [row["updated_us"] for row in await _load_masks(transaction, key)]
            return await change_document(
                transaction,
                key.tenant,
                ViewHistory,
                key.camera,
                lambda history: edit(history.arrived_for(masks_us)).shortened(masks_us),
            )

    async def fingerprints(self, tenant: str) -> dict[str, str]:
        """For each camera with a history, a text that changes with its views and its masks."""
        rows = await fetch_tenant_rows(
            self._database, _SQL["fingerprints"], tenant, ViewHistory.KIND
        )
        return {row["camera"]: row["fingerprint"] for row in rows}

    async def watched(self, tenant: str) -> WatchedCameras:
        """The cameras that have a mask, are on their way, or have to turn back."""
        rows = await fetch_tenant_rows(self._database, _SQL["watched"], tenant, ViewHistory.KIND)
        return WatchedCameras(
            frozenset(row["camera"] for row in rows),
            frozenset(row["camera"] for row in rows if row["is_arriving"]),
            {row["camera"]: row["back_us"] for row in rows if row["back_us"]},
        )

    async def turned_away(self, tenant: str) -> dict[str, TimeRanges]:
        """The times at which their masks did not fit, of the cameras that have any."""
        async with tenant_transaction(self._database, tenant) as transaction:
            rows = await load_redaction_rows(transaction, tenant)
            return await load_all_turned_away(transaction, tenant, rows)


async def load_redaction_rows(transaction: Transaction, tenant: str) -> Sequence[Row]:
    """The masks and blurs of all cameras of a tenant, ordered by camera."""
    return await transaction.fetch(_SQL["redactions"], tenant)


async def load_all_turned_away(
    transaction: Transaction, tenant: str, rules: Sequence[Row]
) -> dict[str, TimeRanges]:
    """`ViewStore.turned_away` for the result of `load_redaction_rows`, with one statement."""
    masks = group_values((e["camera"], e) for e in rules if e["definition"]["kind"] == "mask")
    found = await list_documents(transaction, tenant, ViewHistory, [*masks]) if masks else []
    return {e.id: times for e in found if (times := e.turned_away(_mask_times(e, masks[e.id])))}


async def load_turned_away(transaction: Transaction, key: CameraKey) -> TimeRanges:
    """The times at which the masks of a camera did not fit, read in its tenant's transaction."""
    history = await _load(transaction, key)
    if not history.changes:
        return ()
    return history.turned_away(_mask_times(history, await _load_masks(transaction, key)))


async def _load(transaction: Transaction, key: CameraKey) -> ViewHistory:
    found = await list_documents(transaction, key.tenant, ViewHistory, [key.camera])
    return found[0] if found else ViewHistory(id=key.camera)


async def _load_masks(transaction: Transaction, key: CameraKey) -> Sequence[Row]:
    return await transaction.fetch(_SQL["masks_saved"], *key)


def _mask_times(history: ViewHistory, masks: Sequence[Row]) -> Sequence[int]:
    """When masks were saved. For the copies of a site's masks, the time at the site counts."""
    if history.site_masks_us is None:
        return [row["updated_us"] for row in masks]
    own = [row["updated_us"] for row in masks if not SITE_MASK_NAME.fullmatch(row["name"])]
    return [*own, *history.site_masks_us]
