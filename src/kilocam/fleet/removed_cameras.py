"""Removed cameras. Footage, events, masks, permissions and alerts all refer to a camera by its id.

So the id of a removed camera is given again only to the same camera, and a new one gets another.
"""

from collections.abc import Container
from dataclasses import dataclass
from itertools import chain, count
from typing import Annotated

from pydantic import Field

from kilocam.core import redact_camera_url
from kilocam.core.settings import CameraSettings
from kilocam.fleet.camera_urls import check_camera_url
from kilocam.fleet.errors import FleetConflict

_MAX_ID_LENGTH = 63
SameCamera = Annotated[
    bool | None,
    Field(
        description="If a removed camera has the id. True: it is that camera, with its footage, "
        "masks, viewers and alerts. False: it is a new one, and gets the id `ID-new`. Default: an "
        "`id` is refused, and an id that is made from a name gets `-new`."
    ),
]


@dataclass(frozen=True, slots=True, kw_only=True)
class RemovedCamera:
    """A camera as it was last; its address has no credentials."""

    id: str
    name: str
    url: str
    removed_us: int


class RemovedCameraId(FleetConflict):
    """A new camera would get the id of a removed one."""

    def __init__(self, camera: str) -> None:
        super().__init__(
            f"a removed camera has the id {camera!r}: choose another id. If it is the same camera, "
            "set same_camera (--same-camera): it then gets the old footage, masks and viewers"
        )


def find_successor(camera: str, removed: Container[str]) -> str:
    """The id for a new camera: `gate`; if that was removed `gate-new`, then `gate-new2`.

    It is the same at each call, so a repeated import finds its cameras.
    """
    suffixes = chain(["", "-new"], (f"-new{number}" for number in count(2)))
    ids = (camera[: _MAX_ID_LENGTH - len(each)] + each if each else camera for each in suffixes)
    return next(each for each in ids if each not in removed)


def choose_camera_id(camera: str, removed: Container[str], *, same_camera: bool | None) -> str:
    """The id to add a camera with; raises `RemovedCameraId` if `same_camera` must be told."""
    if same_camera is None and camera in removed:
        raise RemovedCameraId(camera)
    return camera if same_camera else find_successor(camera, removed)


def may_declare(camera: CameraSettings, removed_url: str | None) -> bool:
    """Whether the settings file may have a camera; `removed_url` is that of a removed namesake.

    A file switches a camera off by leaving it out, so an unchanged entry is the same camera.
    """
    if camera.same_camera or removed_url is None:
        return True
    return removed_url == redact_camera_url(check_camera_url(camera.id, camera.url, local=True))
