"""Endpoints that turn a camera: pan, tilt, zoom and presets.

All need the role operator for the camera. Masks are fixed in the picture, so viewers get none of it
while the camera is turned away from them. None is a tool for language models.
"""

from dataclasses import asdict
from typing import Annotated

from pydantic import Field, StringConstraints

from kilocam.api.catalogue import EndpointSet, endpoint
from kilocam.cameras.onvif import OnvifError, OnvifUnsupportedError
from kilocam.cameras.onvif.controls import MAX_MOVE_S, CameraControls
from kilocam.cameras.onvif.ptz import MAX_NAME_CHARS, NoSuchPresetError, Preset, Velocity
from kilocam.core import CameraKey, KilocamError, check_id
from kilocam.core.types.api_model import ApiModel, Nothing, OneObject, WholeList
from kilocam.fleet import Role
from kilocam.fleet.access import Caller, Reach

CONTROL_PROBLEMS: dict[type[KilocamError], tuple[int, str]] = {
    OnvifError: (502, "camera"),
    OnvifUnsupportedError: (409, "not-supported"),
    NoSuchPresetError: (404, "not-found"),
}
_Speed = Annotated[float, Field(ge=-1, le=1)]


class ControlsOut(ApiModel):
    """What a camera can do; nothing without `onvif_url`."""

    pan_tilt: bool
    zoom: bool
    home: bool
    presets: bool
    talk: Annotated[bool, Field(description="It has a speaker: WS /v1/cameras/{id}/talk.")]


class MoveCamera(OneObject):
    """Speeds, as shares of the camera's highest ones."""

    pan: Annotated[_Speed, Field(description="-1 is left, 1 is right.")] = 0
    tilt: Annotated[_Speed, Field(description="-1 is down, 1 is up.")] = 0
    zoom: Annotated[_Speed, Field(description="-1 is out, 1 is in.")] = 0
    seconds: Annotated[
        float,
        Field(ge=0.1, le=MAX_MOVE_S, description="It stops then, unless another move follows."),
    ] = 1


class SavePreset(OneObject):
    """The name for the present position; a preset of this name is replaced."""

    name: Annotated[
        str,
        StringConstraints(
            strip_whitespace=True,
            min_length=1,
            max_length=MAX_NAME_CHARS,
            pattern=r"^[^\x00-\x1f\x7f\uFFFE\uFFFF]*$",  # XML cannot carry these
        ),
    ]


class OnePreset(OneObject):
    """A preset of a camera."""

    preset: Annotated[str, Field(max_length=MAX_NAME_CHARS, description="From `list_presets`.")]


class GoToPreset(OnePreset):
    """The preset to which a camera turns."""

    return_after_s: Annotated[
        float | None,
        Field(ge=1, le=3600, description="It turns back then, unless an operator has turned it."),
    ] = None


class PresetOut(ApiModel):
    """A position that the camera has stored."""

    preset: Annotated[str, Field(description="The camera's id for it.")]
    name: str


class PresetList(WholeList[PresetOut]):
    """All presets of a camera."""


class CameraControlEndpoints(EndpointSet):
    """The endpoints."""

    def __init__(self, controls: CameraControls) -> None:
        self._controls = controls

    @endpoint(
        name="get_controls",
        summary="Find out whether a camera can turn, zoom and talk.",
        method="GET",
        path="/v1/cameras/{id}/controls",
        needs=Role.OPERATOR,
        reach=Reach.CAMERA,
        runs="at_site",
    )
    async def describe(self, caller: Caller, given: OneObject) -> ControlsOut:
        """Ask the camera; this also prepares the connection for the first move."""
        ptz, has_speaker = await self._controls.describe(_key(caller, given))
        return ControlsOut(**asdict(ptz), talk=has_speaker)

    @endpoint(
        name="move_camera",
        summary="Pan, tilt or zoom a camera for some seconds.",
        method="POST",
        path="/v1/cameras/{id}/ptz/move",
        needs=Role.OPERATOR,
        reach=Reach.CAMERA,
        runs="at_site",
        status=204,
        repeats=True,
    )
    async def move(self, caller: Caller, given: MoveCamera) -> Nothing:
        """Start a move."""
        velocity = Velocity(pan=given.pan, tilt=given.tilt, zoom=given.zoom)
        await self._controls.move(_key(caller, given), velocity, given.seconds, caller.actor)
        return Nothing()

    @endpoint(
        name="stop_camera",
        summary="Stop the movement of a camera.",
        method="POST",
        path="/v1/cameras/{id}/ptz/stop",
        needs=Role.OPERATOR,
        reach=Reach.CAMERA,
        runs="at_site",
        status=204,
        repeats=True,
    )
    async def stop(self, caller: Caller, given: OneObject) -> Nothing:
        """Stop all axes."""
        await self._controls.stop(_key(caller, given))
        return Nothing()

    @endpoint(
        name="go_home",
        summary="Turn a camera to its home position.",
        method="POST",
        path="/v1/cameras/{id}/ptz/home",
        needs=Role.OPERATOR,
        reach=Reach.CAMERA,
        runs="at_site",
        status=204,
    )
    async def go_home(self, caller: Caller, given: OneObject) -> Nothing:
        """Start the way to the home position."""
        await self._controls.go_home(_key(caller, given), caller.actor)
        return Nothing()

    @endpoint(
        name="list_presets",
        summary="List the positions that a camera has stored.",
        method="GET",
        path="/v1/cameras/{id}/presets",
        needs=Role.OPERATOR,
        reach=Reach.CAMERA,
        runs="at_site",
    )
    async def list_presets(self, caller: Caller, given: OneObject) -> PresetList:
        """The presets, in the camera's order."""
        presets = await self._controls.list_presets(_key(caller, given))
        return PresetList(items=[_shown(each) for each in presets])

    @endpoint(
        name="save_preset",
        summary="Store the present position of a camera in it.",
        method="POST",
        path="/v1/cameras/{id}/presets",
        needs=Role.OPERATOR,
        reach=Reach.CAMERA,
        runs="at_site",
    )
    async def save_preset(self, caller: Caller, given: SavePreset) -> PresetOut:
        """Save the position."""
        return _shown(await self._controls.save_preset(_key(caller, given), given.name))

    @endpoint(
        name="go_to_preset",
        summary="Turn a camera to a stored position.",
        method="POST",
        path="/v1/cameras/{id}/ptz/preset",
        needs=Role.OPERATOR,
        reach=Reach.CAMERA,
        runs="at_site",
    )
    async def go_to_preset(self, caller: Caller, given: GoToPreset) -> PresetOut:
        """Start the way to a preset."""
        preset = await self._controls.go_to_preset(
            _key(caller, given), given.preset, caller.actor, return_after_s=given.return_after_s
        )
        return _shown(preset)

    @endpoint(
        name="remove_preset",
        summary="Remove a stored position from a camera.",
        method="DELETE",
        path="/v1/cameras/{id}/presets/{preset:text}",
        needs=Role.OPERATOR,
        reach=Reach.CAMERA,
        runs="at_site",
    )
    async def remove_preset(self, caller: Caller, given: OnePreset) -> PresetOut:
        """Remove a preset; the answer names it."""
        return _shown(await self._controls.remove_preset(_key(caller, given), given.preset))


def _key(caller: Caller, given: OneObject) -> CameraKey:
    return CameraKey(caller.tenant, check_id("camera", given.id))


def _shown(preset: Preset) -> PresetOut:
    return PresetOut(preset=preset.token, name=preset.name)
