"""The tables `[[camera]]`."""

from typing import Annotated

from kilocam.core.settings.fields import (
    EventMargin,
    OptionalRetention,
    Retention,
    Section,
    Weight,
    checked_id,
)
from kilocam.core.types.camera_options import CameraOptions, Transport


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


class CameraSettings(CameraOptions, _CameraBasics):
    """A camera. Write one `[[camera]]` for each."""
