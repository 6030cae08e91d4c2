"""Says what each special value of an endpoint's `runs` does."""

from functools import partial

from kilocam.api.forwarding.cases import RegionCases
from kilocam.api.forwarding.footage import SiteFootage
from kilocam.api.forwarding.rules import SiteRules
from kilocam.api.forwarding.setup import SiteCameraSetup
from kilocam.events.visibility.camera_lookup import CameraLookup
from kilocam.fleet import SiteCameras
from kilocam.recording.playback import MediaUrlKeys
from kilocam.sites.calls.region_calls import Regions
from kilocam.sites.forwarding.dispatcher import Dispatcher
from kilocam.sites.forwarding.site_calls import SiteCalls


def make_dispatcher(
    regions: Regions, cameras: CameraLookup, site_cameras: SiteCameras, keys: MediaUrlKeys
) -> Dispatcher:
    """A dispatcher that knows all ways."""
    calls = SiteCalls(regions.links)
    dispatcher = Dispatcher(calls, regions)
    by_camera, own = dispatcher.by_camera, dispatcher.own
    footage, rules = SiteFootage(calls, cameras, keys), SiteRules(calls, own)
    setup, cases = (
        SiteCameraSetup(calls, site_cameras, own),
        RegionCases(calls, regions, dispatcher),
    )
    dispatcher.ways |= {
        "media": by_camera(footage.media),
        "footage_ranges": by_camera(footage.ranges),
        "streams": by_camera(footage.streams),
        "analysis_details": by_camera(footage.analysis_details),
        "rule": by_camera(rules.one),
        "rule_list": by_camera(rules.list),
        "camera": by_camera(setup.get),
        "camera_list": lambda listing: {"call": partial(setup.list, listing)},
        "camera_search": by_camera(setup.search),
        "camera_addition": by_camera(setup.add),
        "camera_change": by_camera(setup.change),
        "camera_removal": by_camera(setup.remove),
        "camera_restoration": by_camera(setup.restore),
        "case": cases.one,
        "case_list": cases.case_list,
        "operation_list": cases.operation_list,
    }
    return dispatcher
