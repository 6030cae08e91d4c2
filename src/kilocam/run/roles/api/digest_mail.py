"""Sends the digest of a tenant that has regions: only API processes reach them."""

from functools import partial

from kilocam.alerts.notifications.digest_mailer import DigestMailer
from kilocam.core.settings import Settings
from kilocam.events.reports.digest.daily_digest import DigestService
from kilocam.events.reports.digest.digest_cache import DigestCache
from kilocam.fleet import Principal, Role
from kilocam.fleet.access.caller import Caller
from kilocam.fleet.time_zone import load_time_zone
from kilocam.run.roles.api.stores import ApiStores
from kilocam.sites.calls.region_calls import Regions
from kilocam.sites.regions.questions.digests import SharedDigests


def regional_digest_mailer(settings: Settings, stores: ApiStores) -> DigestMailer:
    """The mailer; without regions it leaves the digest to the control process."""
    fleet, tenant = stores.fleet, settings.mail.tenant
    service = DigestService(stores.database, settings.site.zone)
    digests = SharedDigests(
        Regions(stores.site_links), DigestCache(service, fleet), fleet, stores.cameras
    )
    server = Principal(tenant=tenant, role=Role.VIEWER, subject="server/digest", name="Digest")
    caller = partial(Caller, tenant=tenant, principal=server)
    return DigestMailer(
        settings.mail,
        service,
        fleet.enabled_cameras,
        partial(load_time_zone, fleet.documents, default=settings.site.zone),
        public_url=settings.http.public_url,
        load_cameras=fleet.camera_names,
        load_sites=stores.site_links.sites,
        load_regional=lambda zone, day: digests.load(caller(), zone, day),
    )
