"""The states of a site's boxes, as its central server keeps them for Home Assistant."""

from typing import Annotated

from pydantic import Field

from kilocam.core.types.api_model import ApiModel, Ids
from kilocam.fleet.documents import Document

_Name = Annotated[str, Field(max_length=100)]


class SiteBoxState(ApiModel):
    """A state box; `state` is empty while it is unknown."""

    camera: Ids
    name: _Name
    state: _Name
    states: Annotated[tuple[_Name, ...], Field(max_length=20)]


class ReportedStates(Document):
    """The last report of the site with this name, and its time at the central server."""

    KIND = "states of a site"
    MAX_COUNT = 10_000

    at_us: int = 0
    boxes: tuple[SiteBoxState, ...] = ()
