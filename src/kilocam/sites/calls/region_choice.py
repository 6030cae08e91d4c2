"""`?region=NAME`: the caller sees the cameras of one site only, for one request."""

from dataclasses import replace

from kilocam.fleet import Fleet, InvalidField
from kilocam.fleet.access.caller import Caller
from kilocam.sites.calls.links import SiteLinks
from kilocam.sites.calls.region_calls import CENTRAL


async def narrow_to_region(links: SiteLinks, fleet: Fleet, caller: Caller, region: str) -> Caller:
    """The caller with only those of its cameras that are at a site, or at `CENTRAL`."""
    principal = caller.principal
    by_site = {site.name: site.cameras for site in await links.sites(caller.tenant)}
    if region == CENTRAL:
        every = frozenset(each.id for each in await fleet.camera_names(caller.tenant))
        cameras = every.difference(*by_site.values())
    elif region in by_site and (principal.cameras is None or principal.cameras & by_site[region]):
        cameras = by_site[region]
    else:
        raise InvalidField("region", f"there is no region {region!r}: `GET /v1/sites` lists them")
    permitted = frozenset(filter(principal.sees, cameras))
    return replace(caller, principal=replace(principal, cameras=permitted))
