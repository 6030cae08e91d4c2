"""Pan, tilt, zoom and presets of one camera (ONVIF PTZ Service Specification)."""

import math
from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from datetime import timedelta
from xml.etree.ElementTree import Element

from kilocam.cameras.onvif.device import OnvifDevice
from kilocam.cameras.onvif.errors import OnvifAnswerError, OnvifFaultError, OnvifUnsupportedError
from kilocam.cameras.onvif.profiles import MediaProfile
from kilocam.cameras.onvif.xml_values import (
    clean_text,
    find_all,
    find_one,
    read_number,
    read_text,
)
from kilocam.fleet.views.history import Position

MAX_NAME_CHARS = 64
"""The length of `tt:Name` and `tt:ReferenceToken`."""
MAX_PRESET_COUNT = 1000


class NoSuchPresetError(OnvifFaultError):
    """The camera has no preset with this token."""


@dataclass(frozen=True, slots=True, kw_only=True)
class PtzAbilities:
    """What a camera can do."""

    pan_tilt: bool = False
    zoom: bool = False
    home: bool = False
    presets: bool = False


@dataclass(frozen=True, slots=True, kw_only=True)
class Velocity:
    """Speeds from -1 to 1; positive ones are right, up and in."""

    pan: float = 0
    tilt: float = 0
    zoom: float = 0


@dataclass(frozen=True, slots=True)
class Preset:
    """A position that the camera has stored."""

    token: str
    name: str


@dataclass(frozen=True, slots=True)
class _SpeedSpace:
    """The units in which a camera takes speeds, such as degrees a second (section 5.7)."""

    uri: str | None
    """None if the camera has only the generic space, which then needs no name."""
    ranges: Mapping[str, tuple[float, float]]

    def write(self, **shares: float) -> dict[str, object]:
        """Speeds are rounded, because cameras do not read exponents such as `1e-05`."""
        speeds = {
            axis: round(abs(share) * self.ranges[axis][share >= 0], 3)
            for axis, share in shares.items()
        }
        return {**speeds, "space": self.uri}


class PtzHead:
    """The commands for one profile of a device. Methods raise only `OnvifError`."""

    def __init__(self, device: OnvifDevice, profile: str, node: Element | None) -> None:
        self._pan_tilt = _read_space(node, "ContinuousPanTiltVelocitySpace")
        self._zoom = _read_space(node, "ContinuousZoomVelocitySpace")
        self.abilities = PtzAbilities(
            pan_tilt=self._pan_tilt is not None,
            zoom=self._zoom is not None,
            home=read_text(node, "HomeSupported") in ("true", "1"),
            presets=read_number(node, "MaximumNumberOfPresets") > 0,
        )
        self.profile = profile
        self._device = device
        self._presets: dict[str, Preset] = {}
        self._takes_timeout = True

    def check_move(self, velocity: Velocity) -> None:
        """Raise unless the camera has the axes of a move."""
        if velocity.pan or velocity.tilt:
            self._need(self.abilities.pan_tilt, "cannot pan or tilt")
        if velocity.zoom:
            self._need(self.abilities.zoom, "cannot zoom")
        self._need(self.abilities.pan_tilt or self.abilities.zoom, "cannot be turned")

    def check_home(self) -> None:
        """Raise unless the camera has a home position."""
        self._need(self.abilities.home, "has no home position")

    async def move(self, velocity: Velocity, seconds: float) -> None:
        """Start a continuous move. Many cameras ignore `seconds`, so the caller must stop it."""
        speeds = self._speeds(velocity)
        if self._takes_timeout:
            with suppress(OnvifFaultError):  # each camera has its own range of timeouts
                timeout = timedelta(seconds=math.ceil(seconds))
                await self._call("ContinuousMove", Velocity=speeds, Timeout=timeout)
                return
        await self._call("ContinuousMove", Velocity=speeds)
        self._takes_timeout = False

    async def stop(self) -> None:
        """Stop all axes."""
        self._need(self.abilities != PtzAbilities(), "cannot be turned")
        try:
            await self._call("Stop", PanTilt=True, Zoom=True)
        except OnvifFaultError:  # a speed of zero stops as well (section 5.3.3)
            await self._call("ContinuousMove", Velocity=self._speeds(Velocity()))

    async def go_home(self) -> None:
        """Start the way to the home position."""
        await self._call("GotoHomePosition")

    async def read_position(self) -> Position | None:
        """Where the camera points (section 5.2.8); None if it does not tell."""
        try:
            found = find_one(await self._call("GetStatus"), "PTZStatus/Position")
        except OnvifFaultError, OnvifAnswerError:
            return None
        pan_tilt, zoom = find_one(found, "PanTilt"), find_one(found, "Zoom")
        position = Position(_read_axis(pan_tilt, "x"), _read_axis(pan_tilt, "y"), _read_axis(zoom))
        return None if position == Position() else position

    async def go_to_position(self, position: Position) -> None:
        """Start the way to a result of `read_position`."""
        axes: dict[str, object] = {}
        if position.pan is not None and position.tilt is not None:
            axes["PanTilt"] = {"x": round(position.pan, 4), "y": round(position.tilt, 4)}
        if position.zoom is not None:
            axes["Zoom"] = {"x": round(position.zoom, 4)}
        await self._call("AbsoluteMove", Position=axes)

    async def list_presets(self) -> list[Preset]:
        """The presets, in the camera's order."""
        self._need(self.abilities.presets, "has no presets")
        elements = find_all(await self._call("GetPresets"), "Preset")[:MAX_PRESET_COUNT]
        self._presets = {
            token: Preset(token, read_text(element, "Name", MAX_NAME_CHARS) or token)
            for element in elements
            if (token := clean_text(element.get("token"), MAX_NAME_CHARS))
        }
        return list(self._presets.values())

    async def find_preset(self, token: str) -> Preset:
        """A preset from the last list; cameras with hundreds of them take long for a new one."""
        if token not in self._presets:
            await self.list_presets()
        if token not in self._presets:
            raise self._missing(token)
        return self._presets[token]

    async def save_preset(self, name: str) -> Preset:
        """Store the present position; a preset of this name is replaced."""
        shown = clean_text(name)
        same = next((each.token for each in await self.list_presets() if each.name == shown), None)
        response = await self._call("SetPreset", PresetName=name, PresetToken=same)
        preset = Preset(read_text(response, "PresetToken", MAX_NAME_CHARS) or same or "", shown)
        if not preset.token:
            raise OnvifAnswerError(f"{self._device} does not name the new preset; list them again")
        self._presets[preset.token] = preset
        return preset

    async def go_to_preset(self, preset: Preset) -> None:
        """Start the way to a preset."""
        await self._call_with_preset("GotoPreset", preset)

    async def remove_preset(self, preset: Preset) -> None:
        """Remove a preset from the camera."""
        await self._call_with_preset("RemovePreset", preset)
        self._presets.pop(preset.token, None)

    def _speeds(self, velocity: Velocity) -> dict[str, object]:
        """All axes that the camera has: one that is left out would keep its speed."""
        speeds: dict[str, object] = {}
        if self._pan_tilt:
            speeds["PanTilt"] = self._pan_tilt.write(x=velocity.pan, y=velocity.tilt)
        if self._zoom:
            speeds["Zoom"] = self._zoom.write(x=velocity.zoom)
        return speeds

    def _need(self, ability: bool, lack: str) -> None:
        if not ability:
            raise OnvifUnsupportedError(f"{self._device} {lack}")

    def _missing(self, token: str) -> NoSuchPresetError:
        return NoSuchPresetError(f"{self._device} has no preset {token!r}; list them again")

    async def _call_with_preset(self, operation: str, preset: Preset) -> None:
        try:
            await self._call(operation, PresetToken=preset.token)
        except OnvifFaultError as error:
            if "NoToken" in error.codes:
                raise self._missing(preset.token) from None
            raise

    async def _call(self, operation: str, **arguments: object) -> Element:
        return await self._device.call_xml(
            "ptz", operation, {"ProfileToken": self.profile, **arguments}
        )


async def open_head(device: OnvifDevice, profiles: Sequence[MediaProfile]) -> PtzHead:
    """The head behind these profiles; that of a fixed camera has no abilities."""
    profile = next((each.token for each in profiles if each.has_ptz), "")
    node = await _read_node(device, profile) if profile and "ptz" in device.features else None
    return PtzHead(device, profile, node)


def _read_axis(vector: Element | None, name: str = "x") -> float | None:
    try:
        value = float("" if vector is None else vector.get(name, ""))
    except ValueError:
        return None
    return value if math.isfinite(value) else None


def _read_space(node: Element | None, name: str) -> _SpeedSpace | None:
    """The generic space, or else the first one. A range without both directions is not believed."""
    spaces = find_all(node, f"SupportedPTZSpaces/{name}")
    if not spaces:
        return None
    generic = [each for each in spaces if read_text(each, "URI").endswith("GenericSpace")]
    space, ranges = (generic or spaces)[0], {}
    for axis in "xy":
        low, high = (read_number(space, f"{axis.upper()}Range/{e}", -1e6) for e in ("Min", "Max"))
        ranges[axis] = (low, high) if low < 0 < high else (-1, 1)
    return _SpeedSpace(None if generic == spaces else read_text(space, "URI") or None, ranges)


async def _read_node(device: OnvifDevice, profile: str) -> Element | None:
    try:
        nodes = find_all(await device.call_xml("ptz", "GetNodes"), "PTZNode")
    except OnvifUnsupportedError:  # fixed cameras share their firmware with PTZ models
        return None
    if len(nodes) > 1:
        with suppress(OnvifFaultError):
            response = await device.call_xml("media", "GetProfile", {"ProfileToken": profile})
            token = read_text(response, "Profile/PTZConfiguration/NodeToken")
            nodes.sort(key=lambda node: node.get("token") != token)
    return next(iter(nodes), None)
