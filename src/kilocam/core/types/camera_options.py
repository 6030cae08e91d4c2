"""Options of a camera: the one list for settings file, API, database, CSV files and commands.

A new option needs a field here and in the page's form (`CameraFields.tsx`). Then run
`python -m tools.clients`.
"""

from dataclasses import dataclass
from typing import Annotated, Any, Literal
from urllib.parse import urlsplit

from pydantic import AfterValidator, BaseModel, ConfigDict, Field

from kilocam.core.types.camera_url import split_server_url
from kilocam.core.types.object_limits import AreaLimits, ScoreLimits
from kilocam.core.types.rotation import Rotation

Transport = Literal["auto", "tcp", "udp", "http", "websocket"]
"""How the packets of an RTSP session travel."""


@dataclass(frozen=True, slots=True)
class CommandHelp:
    """The help of an option in `kilocam camera add`. For a switch it describes the other state."""

    text: str


def _check_onvif_url(url: str) -> str:
    if "@" in url:
        raise ValueError("leave the login out: that of the camera's address is used")
    parts = split_server_url(url)
    is_valid = parts and parts.scheme in ("http", "https")
    if url and not (is_valid and url.isprintable() and " " not in url):
        raise ValueError("write it as http://192.168.1.10/onvif/device_service")
    return url


class CameraOptions(BaseModel):
    """Which streams and functions of a camera are used."""

    model_config = ConfigDict(frozen=True)

    record: Annotated[
        Literal["main", "sub", "both"],
        Field(description="Streams that are recorded: `main` is `url`, `sub` is `detect_url`."),
        CommandHelp("Streams that are recorded."),
    ] = "main"
    onvif_url: Annotated[
        str,
        Field(
            max_length=2000,
            description="Address of the camera's ONVIF service, such as "
            "`http://192.168.1.10/onvif/device_service`. It has the host and the login of `url`.",
        ),
        AfterValidator(_check_onvif_url),
        CommandHelp("Address of the camera's ONVIF service, without a login."),
    ] = ""
    camera_events: Annotated[
        Literal["off", "add", "trigger", "replace"],
        Field(
            description="With `onvif_url`, the camera's own detections become events. `add`: "
            "beside Kilocam's. `trigger`: analysis runs only around them. `replace`: Kilocam "
            "detects no objects."
        ),
        CommandHelp("Use of the camera's own detections beside Kilocam's analysis."),
    ] = "add"
    fill_gaps: Annotated[
        bool,
        Field(description="With `onvif_url`, missing footage is fetched from the SD card."),
        CommandHelp("Fetch no missing footage from the SD card."),
    ] = True
    health: Annotated[
        bool,
        Field(description="Trouble, such as a frozen or covered picture, becomes an event."),
        CommandHelp("Report no trouble such as a frozen picture."),
    ] = True
    ocr: Annotated[
        bool,
        Field(description="Text in the picture is read."),
        CommandHelp("Read no text in the picture."),
    ] = True
    speech: Annotated[
        bool,
        Field(description="Speech is turned into a transcript."),
        CommandHelp("Make no transcripts of speech."),
    ] = True
    min_score: Annotated[
        ScoreLimits,
        Field(
            description="By class or group, the score from 0 to 1 that an object must reach to get "
            "an event, such as `{person = 0.6}`."
        ),
        CommandHelp("Least score of an event by class, such as person=0.6,vehicle=0.5."),
    ] = {}
    min_area: Annotated[
        AreaLimits,
        Field(
            description="By class or group, the share of the picture that its box must cover at "
            "that moment, such as `{vehicle = 0.01}`."
        ),
        CommandHelp("Least share of the picture that its box covers, such as vehicle=0.01."),
    ] = {}
    rotation: Annotated[
        Rotation,
        Field(
            description="Degrees by which new footage is turned clockwise for analysis, pictures "
            "and playback. Masks, zones and lines turn with it."
        ),
        CommandHelp("Degrees by which the picture is turned clockwise."),
    ] = 0

    def __hash__(self) -> int:
        """Dictionaries have no hash, but cameras are keys."""
        return hash((self.record, self.onvif_url))

    @property
    def options(self) -> CameraOptions:
        """The options alone, without the fields of a subclass."""
        return CameraOptions(**self.model_dump(include=set(CameraOptions.model_fields)))

    def as_json(self) -> dict[str, Any]:
        """The options that differ from the defaults, for storing."""
        return self.model_dump(include=set(CameraOptions.model_fields), exclude_defaults=True)

    def problem_with(self, url: str, detect_url: str) -> tuple[str, str] | None:
        """The key that does not fit the camera's addresses, and why; None if all fit."""
        if self.record != "main" and not detect_url:
            return "record", f"record = {self.record} needs the sub stream: set detect_url"
        # Otherwise the right to change a camera would be enough to send its login elsewhere.
        if self.onvif_url and urlsplit(self.onvif_url).hostname != urlsplit(url).hostname:
            return "onvif_url", "onvif_url and url name different hosts: write the same in both"
        return None


DEFAULT_OPTIONS = CameraOptions()
