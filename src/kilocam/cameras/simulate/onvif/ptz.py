"""The PTZ service of the simulated device. The head has a position; the picture does not follow."""

import re
import time
from collections.abc import Callable
from dataclasses import replace
from typing import NamedTuple

from kilocam.cameras.simulate.onvif.device import SimulatedDevice
from kilocam.cameras.simulate.onvif.messages import (
    OperationHandler,
    SoapFault,
    SoapRequest,
    write_fields,
)
from kilocam.core import format_time, now_us

MAX_PRESETS = 32
_SPEED = 0.2
"""Change of a coordinate in a second, at full speed."""
_DEFAULT_TIMEOUT_S = 60.0
_SECONDS = re.compile(r"PT(\d+(?:\.\d+)?)S")
_SPACES = "http://www.onvif.org/ver10/tptz"
_RANGE = write_fields("tt", Min=-1, Max=1)


class HeadVector(NamedTuple):
    """A position or a velocity. Pan and tilt are from -1 to 1, a position's zoom from 0 to 1."""

    pan: float = 0
    tilt: float = 0
    zoom: float = 0


class SimulatedPtz:
    """A head with presets, which it reaches at once.

    Attributes:
        presets: name and position by token.
        obeys_timeout: false for a camera that turns until it gets Stop.
        pans: false for a fixed camera with a zoom lens.
        tells_position: false for a camera whose status has no position.
    """

    def __init__(self, device: SimulatedDevice) -> None:
        self.presets: dict[str, tuple[str, HeadVector]] = {}
        self.obeys_timeout = True
        self.pans = True
        self.tells_position = True
        self._device = device
        self._position = self._velocity = HeadVector()
        self._since_s = self._until_s = 0.0

    @property
    def velocity(self) -> HeadVector:
        """The present speeds."""
        return self._velocity if time.monotonic() < self._until_s else HeadVector()

    @property
    def position(self) -> HeadVector:
        """The present position."""
        seconds = min(time.monotonic(), self._until_s) - self._since_s
        moved = zip(self._position, self._velocity, (-1, -1, 0), strict=True)
        return HeadVector(*(max(low, min(1, at + v * _SPEED * seconds)) for at, v, low in moved))

    def operations(self) -> dict[str, OperationHandler]:
        """The operations of the service."""
        of_profile: dict[str, Callable[[SoapRequest], str]] = {
            "ContinuousMove": self._move,
            "Stop": lambda _: self._rest_at(self.position),
            "GotoHomePosition": lambda _: self._rest_at(HeadVector()),
            "GetStatus": self._write_status,
            "AbsoluteMove": self._move_to,
            "GetPresets": self._write_presets,
            "SetPreset": self._save_preset,
            "GotoPreset": lambda request: self._rest_at(self.presets[self._token(request)][1]),
            "RemovePreset": self._remove_preset,
        }

        def answer(request: SoapRequest) -> str:
            token = request.text("ProfileToken")
            if not any(each.token == token and each.has_ptz for each in self._device.profiles):
                raise SoapFault("ter:NoPTZProfile", "the profile has no PTZ configuration")
            return of_profile[request.operation](request)

        return {"GetNodes": self._write_nodes, **dict.fromkeys(of_profile, answer)}

    def _write_nodes(self, _request: SoapRequest) -> str:
        pan_tilt = (
            f"<tt:ContinuousPanTiltVelocitySpace><tt:URI>{_SPACES}/PanTiltSpaces/"
            f"VelocityGenericSpace</tt:URI><tt:XRange>{_RANGE}</tt:XRange>"
            f"<tt:YRange>{_RANGE}</tt:YRange></tt:ContinuousPanTiltVelocitySpace>"
        )
        zoom = (
            f"<tt:ContinuousZoomVelocitySpace><tt:URI>{_SPACES}/ZoomSpaces/VelocityGenericSpace"
            f"</tt:URI><tt:XRange>{_RANGE}</tt:XRange></tt:ContinuousZoomVelocitySpace>"
        )
        return (
            '<tptz:PTZNode token="node"><tt:SupportedPTZSpaces>'
            f"{pan_tilt if self.pans else ''}{zoom}</tt:SupportedPTZSpaces>"
            f"{write_fields('tt', MaximumNumberOfPresets=MAX_PRESETS, HomeSupported='true')}"
            "</tptz:PTZNode>"
        )

    def _move(self, request: SoapRequest) -> str:
        velocity = self.velocity  # an axis that is not named keeps its speed
        if (pan_tilt := request.find("PanTilt")) is not None:
            if not self.pans:
                raise SoapFault("ter:SpaceNotSupported", "the head cannot pan")
            pan, tilt = (float(pan_tilt.get(name, "")) for name in "xy")
            velocity = velocity._replace(pan=pan, tilt=tilt)
        if (zoom := request.find("Zoom")) is not None:
            velocity = velocity._replace(zoom=float(zoom.get("x", "")))
        if not all(-1 <= speed <= 1 for speed in velocity):
            raise SoapFault("ter:InvalidVelocity", "a speed is out of range")
        timeout = _SECONDS.fullmatch(request.text("Timeout"))
        if request.text("Timeout") and timeout is None:
            raise SoapFault("ter:TimeoutNotSupported", "give the timeout in seconds")
        self._rest_at(self.position)
        self._velocity = velocity
        seconds = float(timeout[1]) if timeout else _DEFAULT_TIMEOUT_S
        self._until_s += seconds if self.obeys_timeout else float("inf")
        return ""

    def _write_status(self, _request: SoapRequest) -> str:
        pan, tilt, zoom = self.position
        axes = f'<tt:PanTilt x="{pan:f}" y="{tilt:f}"/><tt:Zoom x="{zoom:f}"/>'
        position = f"<tt:Position>{axes}</tt:Position>" if self.tells_position else ""
        now = write_fields("tt", UtcTime=format_time(now_us()))
        return f"<tptz:PTZStatus>{position}{now}</tptz:PTZStatus>"

    def _move_to(self, request: SoapRequest) -> str:
        pan, tilt, zoom = self.position
        if (pan_tilt := request.find("PanTilt")) is not None:
            pan, tilt = (float(pan_tilt.get(name, "")) for name in "xy")
        if (lens := request.find("Zoom")) is not None:
            zoom = float(lens.get("x", ""))
        return self._rest_at(HeadVector(pan, tilt, zoom))

    def _rest_at(self, position: HeadVector) -> str:
        self._position, self._velocity = position, HeadVector()
        self._since_s = self._until_s = time.monotonic()
        return ""

    def _write_presets(self, _request: SoapRequest) -> str:
        return "".join(
            f'<tptz:Preset token="{token}">{write_fields("tt", Name=name)}</tptz:Preset>'
            for token, (name, _) in self.presets.items()
        )

    def _save_preset(self, request: SoapRequest) -> str:
        if any(self.velocity):
            raise SoapFault("ter:MovingPTZ", "a preset cannot be set while the head moves")
        free = (str(n) for n in range(1, MAX_PRESETS + 1) if str(n) not in self.presets)
        token = self._token(request) if request.text("PresetToken") else next(free, "")
        name = request.text("PresetName")
        if not token:
            raise SoapFault("ter:TooManyPresets", "the maximum number of presets is reached")
        if any(name == known and token != other for other, (known, _) in self.presets.items()):
            raise SoapFault("ter:PresetExist", "another preset has this name")
        self.presets[token] = (name, self.position)
        return write_fields("tptz", PresetToken=token)

    def _remove_preset(self, request: SoapRequest) -> str:
        del self.presets[self._token(request)]
        return ""

    def _token(self, request: SoapRequest) -> str:
        if (token := request.text("PresetToken")) not in self.presets:
            raise SoapFault("ter:NoToken", "the preset does not exist")
        return token


def add_ptz(device: SimulatedDevice) -> SimulatedPtz:
    """Give all profiles of a device one head."""
    head = SimulatedPtz(device)
    device.profiles[:] = [replace(profile, has_ptz=True) for profile in device.profiles]
    device.add_service("ptz", head.operations())
    return head
