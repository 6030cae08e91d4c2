"""The tables `[[camera]]`."""

from typing import Annotated, Self

from pydantic import Field, model_validator

from kilocam.core.errors import ConfigError
from kilocam.core.settings.fields import (
    EventMargin,
    OptionalRetention,
    Retention,
    Section,
    Weight,
    checked_id,
)
from kilocam.core.types.camera_options import CameraOptions, Transport
from kilocam.core.types.camera_rules import parse_rule
from kilocam.core.types.object_classes import OBJECT_GROUPS


class IgnoredAreaSettings(Section):
    """An area in which objects are not detected."""

    polygon: tuple[tuple[float, float], ...]
    classes: tuple[str, ...] = ()

    @property
    def definition(self) -> dict[str, object]:
        """As a rule."""
        return {"kind": "ignore", **self.model_dump(mode="json", exclude_defaults=True)}

    @model_validator(mode="after")
    def _check(self) -> Self:
        for each in set(self.classes) - OBJECT_GROUPS.keys():
            raise ValueError(f"classes: {each!r} is not one of {', '.join(OBJECT_GROUPS)}")
        try:
            parse_rule("area", self.definition)
        except ConfigError as error:
            raise ValueError(str(error).removeprefix("rule 'area': ")) from None
        return self


class _CameraBasics(Section):
    id: Annotated[str, checked_id("camera")]
    """Name of the camera in searches, on the page and in the API."""
    url: str
    """Address, such as `rtsp://user:password@192.168.1.10/stream1`."""
    detect_url: str = ""
    """Address of the smaller sub stream, which is analysed in place of `url`."""
    transport: Transport = "auto"
    """How packets travel: `tcp`, `udp`, or in an `http` or `websocket` tunnel. `auto` finds one
    that works."""
    tenant: Annotated[str, checked_id("tenant")] = "default"
    """Tenant that owns the camera."""
    keep: Retention | None = None
    """How long all footage of this camera is stored. Default: the longest rule of its groups, or
    else `storage.keep`. The next four keys have such defaults, too."""
    keep_events: OptionalRetention | None = None
    """How long the footage of its events is stored. `"0s"`: no longer than the rest."""
    keep_key_frames: OptionalRetention | None = None
    """How long its key frames are stored. `"0s"`: no longer than the rest."""
    before_event: EventMargin | None = None
    """Footage before an event that stays with it."""
    after_event: EventMargin | None = None
    """Footage after an event that stays with it."""
    weight: Weight = 1.0
    """How often this camera is analysed if the machine is overloaded: `2` means twice as often as
    others. Between 0.1 and 10."""
    same_camera: bool = False
    """Continue the removed camera that had this id at another address, with its footage, masks and
    viewers. Without it, such an id is refused."""
    ignore: Annotated[tuple[IgnoredAreaSettings, ...], Field(max_length=32)] = ()
    """Areas in which objects are not detected, such as `[{polygon = [[0, 0], [0.3, 0], [0.3, 0.5]],
    classes = ["person"]}]`. Corners are fractions of the picture as it is shown, after `rotation`.
    Without `classes`: all."""


class CameraSettings(CameraOptions, _CameraBasics):
    """A camera. Write one `[[camera]]` for each."""
