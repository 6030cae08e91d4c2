"""Builds the operations that import video files."""

from contextlib import AsyncExitStack

from kilocam.api.operations.erasure.shift_footage import ShiftOperations
from kilocam.api.operations.footage.import_footage import ImportOperations
from kilocam.api.operations.footage.uploads import UploadOperations
from kilocam.bus import Bus
from kilocam.events.backfill.import_orders import ImportAnalysisOrders
from kilocam.events.imported_ranges import ImportedRanges
from kilocam.installation.imports import open_import_client
from kilocam.installation.installation import Installation
from kilocam.roles.api.stores import ApiStores


def import_operations(
    installation: Installation, stores: ApiStores, bus: Bus | None, stack: AsyncExitStack
) -> tuple[UploadOperations, ImportOperations, ShiftOperations]:
    """Their workers end when `stack` closes."""
    client, long = open_import_client(installation, stack), stores.operations
    ranges, orders = ImportedRanges(stores.database), ImportAnalysisOrders(long.store, bus)
    return (
        UploadOperations(client, stores.users.zone),
        ImportOperations(long, stores.fleet, client, ranges, orders),
        ShiftOperations(long, stores.fleet, client, ranges, orders, stores.playback),
    )
