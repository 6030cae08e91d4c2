"""What all subjects of the API process are built from."""

import asyncio
from contextlib import AsyncExitStack
from functools import partial

from kilocam.api import ApiServices, Catalogue, HealthSources
from kilocam.api.forwarding.ways import make_dispatcher
from kilocam.api.web import page_directory
from kilocam.cameras.ingest.tenant_networks import TenantNetworks
from kilocam.core.metrics import Metrics
from kilocam.fleet import SiteCameras
from kilocam.fleet.access.rate_limit import RateLimit
from kilocam.run.installation.installation import Installation
from kilocam.run.roles.api.server import ApiServer
from kilocam.run.roles.api.stores import ApiStores, media_url_keys
from kilocam.run.supervisor.status import read_readiness
from kilocam.sites.calls.region_calls import narrow_to_region
from kilocam.sites.forwarding.site_calls import SiteCalls


class ApiWiring:
    """The shared objects. Models and connections of the subjects stay open until `stack` closes."""

    def __init__(
        self,
        installation: Installation,
        stores: ApiStores,
        metrics: Metrics,
        stack: AsyncExitStack,
        server: ApiServer,
    ) -> None:
        self.installation, self.stores = installation, stores
        self.stack, self.server = stack, server
        self.services = _services(installation, stores, server, metrics)
        self.services.limit.share(server.peers, "requests")
        allowed = installation.settings.security.tenant_networks
        self.networks = TenantNetworks(allowed, stores.fleet.camera_hosts)

    async def read_model_status(self) -> str | None:
        """The newest model status of an analyst process; all of them have the same canary."""

        def read() -> str | None:
            files = self.installation.data.run.glob("*.models.json")
            newest = max(files, key=lambda file: file.stat().st_mtime_ns, default=None)
            return newest.read_text() if newest else None

        return self.server.models() or await asyncio.to_thread(read)


def _services(
    installation: Installation, stores: ApiStores, server: ApiServer, metrics: Metrics
) -> ApiServices:
    sites, keys = SiteCameras(stores.database, stores.fleet), media_url_keys(installation.keyring)
    return ApiServices(
        catalogue=Catalogue(make_dispatcher(stores.regions, stores.cameras, sites, keys)),
        tokens=stores.fleet.tokens,
        sessions=stores.sessions,
        limit=RateLimit(),
        playback=stores.playback,
        cameras=stores.cameras,
        health=HealthSources(
            roles=lambda: asyncio.to_thread(read_readiness, installation.data.run),
            metrics_dir=installation.data.run / "metrics",
            outputs={each.name: each.tenant for each in installation.settings.stream},
        ),
        metrics=metrics,
        peers=server.peers,
        drain=server.drain,
        page=page_directory(),
        zone_of=stores.users.zone,
        users=stores.users,
        audit_log=stores.audit_log,
        narrow=partial(narrow_to_region, stores.site_links, stores.fleet),
        sites=SiteCalls(stores.site_links),
    )
