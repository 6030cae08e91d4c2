"""Builds the endpoints that import video files."""

from contextlib import AsyncExitStack

from kilocam.api.endpoints.erasure import ShiftEndpoints
from kilocam.api.endpoints.footage.imports import ImportEndpoints, UploadEndpoints
from kilocam.cameras.importing.operations.import_footage import FootageImporter
from kilocam.cameras.importing.operations.shift_footage import FootageShifter
from kilocam.core.bus import Bus
from kilocam.events.backfill.import_orders import ImportAnalysisOrders
from kilocam.events.imported_ranges import ImportedRanges
from kilocam.run.installation.imports import open_import_client
from kilocam.run.installation.installation import Installation
from kilocam.run.roles.api.stores import ApiStores


def import_endpoints(
    installation: Installation, stores: ApiStores, bus: Bus | None, stack: AsyncExitStack
) -> tuple[UploadEndpoints, ImportEndpoints, ShiftEndpoints]:
    """Their workers end when `stack` closes."""
    client, long = open_import_client(installation, stack), stores.operations
    ranges, orders = ImportedRanges(stores.database), ImportAnalysisOrders(long.store, bus)
    return (
        UploadEndpoints(client, stores.users.zone),
        ImportEndpoints(FootageImporter(long, stores.fleet, stores.users, client, ranges, orders)),
        ShiftEndpoints(
            FootageShifter(
                long, stores.fleet, stores.users, client, ranges, orders, stores.playback
            )
        ),
    )
