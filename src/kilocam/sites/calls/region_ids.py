"""The case or operation `3f…` of the region `north` is `north.3f…` at this server."""

import re
from typing import TypeVar

from pydantic import BaseModel

from kilocam.fleet.access.caller import Caller
from kilocam.sites.calls.links import LinkedSite
from kilocam.sites.calls.region_calls import Regions

_ID = re.compile(r"[0-9a-f-]{1,36}")
_Given = TypeVar("_Given", bound=BaseModel)


def central_id(region: str, id_: object) -> str:
    """The id at this server. It becomes part of links, so a malformed one is replaced."""
    return f"{region}.{id_ if _ID.fullmatch(str(id_)) else '-'}"


async def locate(
    regions: Regions, caller: Caller, given: _Given
) -> tuple[LinkedSite | None, _Given]:
    """The region that the `id` of an input names, and the input for it; None: this server."""
    name, _, id_ = dict(given)["id"].partition(".")
    if _ID.fullmatch(id_):
        for site in await regions.concerned(caller):
            if site.name == name:
                return site, given.model_copy(update={"id": id_})
    return None, given
