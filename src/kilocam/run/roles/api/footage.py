"""Wires what keeps, exports, imports and erases footage."""

from functools import partial

from kilocam.alerts.outputs import OutputStatusReader
from kilocam.api.endpoints.cases.cases import CaseEndpoints
from kilocam.api.endpoints.erasure import ErasureEndpoints, ShiftEndpoints
from kilocam.api.endpoints.footage.imports import ImportEndpoints, UploadEndpoints
from kilocam.cameras.importing.operations.import_footage import UploadImporter
from kilocam.cameras.importing.operations.shift_footage import FootageShifter, repeat_lost_moves
from kilocam.events.backfill.import_orders import ImportAnalysisOrders
from kilocam.events.cases.exports import Exports
from kilocam.events.cases.keep_footage import KeepSteps
from kilocam.events.cases.store import CaseStore
from kilocam.events.imported_ranges import ImportedRanges
from kilocam.events.retention.erased_rows.tables import RowEraser
from kilocam.fleet import SiteCameras
from kilocam.fleet.access import Caller
from kilocam.fleet.people.store import PeopleStore
from kilocam.recording.evidence import CaseExporter, ClipFiles, OperationFiles
from kilocam.run.installation.imports import open_import_client
from kilocam.run.roles.api.server import open_clip_files
from kilocam.run.roles.api.wiring import ApiWiring
from kilocam.sites.erasure.preview import LocalPreview
from kilocam.sites.erasure.removals import LostRemovals
from kilocam.sites.erasure.site_erasures import SiteErasures
from kilocam.sites.erasure.steps import ErasureSteps
from kilocam.sites.regions.event_lookup import EventLookup


def open_cases(wiring: ApiWiring) -> CaseEndpoints:
    """The endpoints on cases, with the services that keep and export clips."""
    installation, stores = wiring.installation, wiring.stores
    clips = open_clip_files(installation, stores.database)
    written, sites = OperationFiles(clips), SiteCameras(stores.database, stores.fleet)
    cases = CaseStore(stores.fleet.documents, clips, stores.users, stores.fleet.tokens)
    keeping = KeepSteps(
        stores.operations, written, stores.playback, stores.cameras, sites, cases, stores.events
    )
    exporter = CaseExporter(clips, installation.keyring, installation.settings.site.language)
    exports = Exports(stores.operations, written, stores.cameras, cases)
    return CaseEndpoints(cases, exporter, keeping, exports)


def import_endpoints(wiring: ApiWiring) -> tuple[UploadEndpoints, ImportEndpoints, ShiftEndpoints]:
    """Their workers end when `stack` closes."""
    stores = wiring.stores
    client, long = open_import_client(wiring.installation, wiring.stack), stores.operations
    ranges, orders = (
        ImportedRanges(stores.database),
        ImportAnalysisOrders(long.store, wiring.server.bus),
    )
    return (
        UploadEndpoints(client, stores.users.zone),
        ImportEndpoints(UploadImporter(long, stores.fleet, stores.users, client, ranges, orders)),
        ShiftEndpoints(
            FootageShifter(
                long,
                stores.fleet,
                stores.users,
                client,
                ranges,
                orders,
                stores.playback,
                wiring.installation.erasures,
            )
        ),
    )


def erasure_endpoints(
    wiring: ApiWiring, files: ClipFiles
) -> tuple[ErasureEndpoints, SiteErasures, ErasureSteps]:
    """The endpoints of administrators, those between sites and their server, and their steps."""
    installation, stores = wiring.installation, wiring.stores
    database, long, settings = stores.database, stores.operations, installation.settings
    rows = RowEraser(database, PeopleStore(database, installation.keyring), wiring.server.bus)
    local = LocalPreview(rows, stores.playback, OutputStatusReader(database, settings.stream))
    sites = SiteErasures(long, local, stores.regions, SiteCameras(database, stores.fleet))

    async def call(name: str, caller: Caller, given: dict[str, str]) -> object:
        endpoint = wiring.services.catalogue[name]
        return await endpoint.run(caller, endpoint.takes.model_validate(given))

    steps = ErasureSteps(
        removals=LostRemovals(long, stores.fleet.documents, call),
        repeat_moves=partial(repeat_lost_moves, long),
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
