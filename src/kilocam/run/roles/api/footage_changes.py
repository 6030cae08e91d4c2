"""Builds the endpoints that import, shift and erase footage."""

from contextlib import AsyncExitStack

from kilocam.alerts.outputs import OutputStatusReader
from kilocam.api.endpoints.erasure import ErasureEndpoints, ShiftEndpoints
from kilocam.api.endpoints.footage.imports import ImportEndpoints, UploadEndpoints
from kilocam.cameras.importing.operations.import_footage import FootageImporter
from kilocam.cameras.importing.operations.shift_footage import FootageShifter
from kilocam.core.bus import Bus
from kilocam.events.backfill.import_orders import ImportAnalysisOrders
from kilocam.events.imported_ranges import ImportedRanges
from kilocam.events.retention.erased_rows.tables import RowEraser
from kilocam.fleet import SiteCameras
from kilocam.fleet.people.store import PeopleStore
from kilocam.recording.evidence import ClipFiles
from kilocam.run.installation.imports import open_import_client
from kilocam.run.installation.installation import Installation
from kilocam.run.roles.api.stores import ApiStores
from kilocam.sites.erasure.preview import LocalPreview
from kilocam.sites.erasure.site_erasures import SiteErasures
from kilocam.sites.erasure.steps import ErasureSteps
from kilocam.sites.regions.event_lookup import EventLookup


def erasure_endpoints(
    installation: Installation, stores: ApiStores, files: ClipFiles, bus: Bus | None
) -> tuple[ErasureEndpoints, SiteErasures, ErasureSteps]:
    """The endpoints of administrators, those between sites and their server, and their steps."""
    database, long, settings = stores.database, stores.operations, installation.settings
    rows = RowEraser(database, PeopleStore(database, installation.keyring), bus)
    local = LocalPreview(rows, stores.playback, OutputStatusReader(database, settings.stream))
    sites = SiteErasures(long, local, stores.regions, SiteCameras(database, stores.fleet))
    steps = ErasureSteps(
        long=long,
        rows=rows,
        local=local,
        sites=sites,
        files=files,
        documents=stores.fleet.documents,
        hidden=installation.erasures,
        machines=installation.footage_machines,
        edge=settings.edge,
    )
    events = EventLookup(stores.events, stores.cameras, stores.regions)
    return ErasureEndpoints(long, sites, stores.cameras, events), sites, steps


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
