"""Who answers for which camera, and the usual values of `merge` for `Regions.share`.

A region answers for its own cameras and no others. This server answers for the rest, so events
that a site sent before it became a region are neither listed nor counted twice.
"""

from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import replace
from typing import Protocol

from kilocam.events import EventFilter
from kilocam.fleet.access import NO_CAMERA, Caller, Problem
from kilocam.sites.calls.links import LinkedSite
from kilocam.sites.calls.region_calls import CENTRAL, Regions


class OfCamera(Protocol):
    """Anything that belongs to a camera."""

    @property
    def camera(self) -> str:
        """Its id."""


class CameraSplit:
    """The cameras of some regions; all others are those of `CENTRAL`."""

    def __init__(self, sites: Sequence[LinkedSite]) -> None:
        self.sites = {site.name: site for site in sites}
        self._regions = {camera: site.name for site in sites for camera in site.cameras}

    def region_of(self, camera: str) -> str:
        """The region that answers for a camera."""
        return self._regions.get(camera, CENTRAL)

    def select(self, region: str, cameras: Iterable[str]) -> tuple[str, ...]:
        """Those of `cameras` for which a region answers."""
        return tuple(sorted(each for each in cameras if self.region_of(each) == region))

    def narrow(self, region: str, wanted: EventFilter) -> EventFilter:
        """A region's part of a filter that names its cameras."""
        return replace(wanted, cameras=self.select(region, wanted.cameras) or (NO_CAMERA,))

    def join[Item: OfCamera](self, answers: Mapping[str, Iterable[Item]]) -> list[Item]:
        """The items of all regions, without what one says about the cameras of another."""
        found = ((region, item) for region, items in answers.items() for item in items)
        return [item for region, item in found if self.region_of(item.camera) == region]


async def split_cameras(
    regions: Regions, caller: Caller, cameras: Collection[str] = ()
) -> CameraSplit:
    """The split for a request about some cameras, or about all that the caller sees."""
    return CameraSplit(await regions.concerned(caller, cameras))


def by_owner[Item: OfCamera](
    answers: Mapping[str, Iterable[Item]], sites: Sequence[LinkedSite]
) -> list[Item]:
    """The items of all regions, each from the region that answers for its camera."""
    return CameraSplit(sites).join(answers)


def unite[Value](answers: Mapping[str, Iterable[Value]], _sites: object) -> list[Value]:
    """The values of all regions, each once."""
    return [*{value: None for each in answers.values() for value in each}]


def join_keys[Value](
    answers: Mapping[str, Mapping[str, Value]], _sites: object
) -> dict[str, Value]:
    """The entries of all regions; that of a region replaces this server's."""
    return {key: value for each in answers.values() for key, value in each.items()}


def refuse_if_silent(caller: Caller, consequence: str) -> None:
    """Raise 503 if a region has not answered, for requests that have no partial answer."""
    if names := sorted(caller.silent_regions):
        who = f"{'regions' if len(names) > 1 else 'region'} {', '.join(names)}"
        detail = f"{who} did not answer, so {consequence}: try again later"
        raise Problem(503, "unavailable", detail, silent_regions=names)
