"""Builds the endpoints that erase footage and all that was derived from it."""

from kilocam.alerts.outputs import OutputStatusReader
from kilocam.api.endpoints.erasure import ErasureEndpoints
from kilocam.core.bus import Bus
from kilocam.events.retention.erased_rows.tables import RowEraser
from kilocam.fleet import SiteCameras
from kilocam.fleet.people.store import PeopleStore
from kilocam.recording.evidence import ClipFiles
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
