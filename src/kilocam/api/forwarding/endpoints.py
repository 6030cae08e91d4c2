"""The one table of the endpoints that a site answers for its cameras.

Only their `call` is replaced. So REST, MCP and questions authorise and audit here as for any
camera, and the site does both again.
"""

from collections.abc import Awaitable, Callable
from dataclasses import replace
from functools import partial
from typing import Any, TypeAlias

from kilocam.api.catalogue import Catalogue
from kilocam.api.forwarding.footage import SiteFootage
from kilocam.api.forwarding.rules import SiteRules
from kilocam.api.forwarding.segments import SiteSegments
from kilocam.api.forwarding.setup import SiteCameraSetup
from kilocam.api.forwarding.site_calls import AnyEndpoint, SiteCalls
from kilocam.events.visibility.camera_lookup import CameraLookup
from kilocam.fleet import SiteCameras
from kilocam.fleet.access.caller import Caller
from kilocam.sites.calls.links import LinkedSite

_Handler: TypeAlias = Callable[[AnyEndpoint, Caller, LinkedSite, Any], Awaitable[object]]
"""Answers in place of this server's endpoint. `Any`, here and below: its input."""


def forward_to_sites(
    catalogue: Catalogue,
    calls: SiteCalls,
    cameras: CameraLookup,
    site_cameras: SiteCameras,
    segments: SiteSegments,
) -> None:
    """Change the endpoints of a complete catalogue."""
    footage = SiteFootage(calls, cameras, segments)
    rules = SiteRules(calls, catalogue["list_rules"], catalogue["remove_rule"])
    setup = SiteCameraSetup(calls, site_cameras, catalogue)

    async def at_site(own: AnyEndpoint, caller: Caller, site: LinkedSite, given: Any) -> object:
        return await calls.call(caller, site, own, given)

    async def at_region(own: AnyEndpoint, caller: Caller, site: LinkedSite, given: Any) -> object:
        is_region = site.events == "stay"
        return await (at_site(own, caller, site, given) if is_region else own.call(caller, given))

    async def at_analysis(own: AnyEndpoint, caller: Caller, site: LinkedSite, given: Any) -> object:
        """A site that only lets users watch keeps its event; then the copy here is corrected."""
        is_there = site.events == "stay" or site.allow != "view"
        return await (at_site(own, caller, site, given) if is_there else own.call(caller, given))

    async def route(handler: _Handler, own: AnyEndpoint, caller: Caller, given: Any) -> object:
        if name := getattr(given, "site", ""):
            return await handler(own, caller, await setup.named_site(caller, name), given)
        if "{id}" in own.path and (site := await calls.site_of(caller, given.id)):
            return await handler(own, caller, site, given)
        return await own.call(caller, given)

    table: list[tuple[_Handler, str]] = [
        (footage.ranges, "get_footage"),
        (footage.media, "get_playlist get_snapshot get_still get_crop get_clip get_timelapse"),
        (footage.streams, "get_streams"),
        (footage.analysis_details, "get_analysis_details"),
        (at_site, "get_pipeline get_device get_card find_sub_stream"),
        (at_site, "get_controls move_camera stop_camera go_home"),
        (at_site, "list_presets save_preset go_to_preset remove_preset"),
        (at_region, "list_hits count_hits get_heat_map search_area evaluate_rule"),
        (at_analysis, "correct_event undo_correction list_corrections get_correction_picture"),
        (at_site, "list_ignored_areas put_ignored_area remove_ignored_area"),
        (at_site, "add_state_box remove_state_box get_state_history evaluate_state_box"),
        (at_site, "offer_state_pictures get_state_picture get_state_examples"),
        (at_site, "put_state_example remove_state_example"),
        (rules.list, "list_rules"),
        (rules.one, "get_rule put_rule remove_rule"),
        (setup.search, "discover_cameras probe_camera find_streams"),
        (setup.get, "get_camera"),
        (setup.add, "add_camera"),
        (setup.change, "change_camera"),
        (setup.remove, "remove_camera"),
        (setup.restore, "restore_camera"),
    ]
    for handler, names in table:
        for own in (catalogue[name] for name in names.split()):
            catalogue.replace(replace(own, call=partial(route, handler, own)))
    listing: AnyEndpoint = catalogue["list_cameras"]
    catalogue.replace(replace(listing, call=partial(setup.list, listing)))
