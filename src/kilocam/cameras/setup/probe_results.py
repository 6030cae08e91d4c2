"""What the test of a camera has found, as the API answers it."""

from typing import Annotated, Literal

from pydantic import Field

from kilocam.core.types.api_model import ApiModel
from kilocam.recording.types.sub_streams import StreamFit


class TrackOut(ApiModel):
    """The video or the sound of a camera, as measured."""

    media: str
    codec: str
    clock_rate: int
    channels: int
    width: int
    height: int
    fps: float
    bitrate_bps: int
    key_frame_s: float
    advice: Annotated[str, Field(description="Settings to change in the camera; empty if none.")]


class ProbeOut(ApiModel):
    """A camera that plays."""

    tracks: list[TrackOut]
    picture: Annotated[str, Field(description="JPEG in base 64; empty if none could be decoded.")]
    same_as: Annotated[list[str], Field(description="Cameras that have this address already.")]


class FoundStreamsOut(ProbeOut):
    """A camera that plays. Give its addresses to `add_camera` together with the login."""

    searched: Annotated[bool, Field(description="False if the given address is the stream.")]
    url: Annotated[str, Field(description="Main stream, without the login.")]
    detect_url: Annotated[str, Field(description="Sub stream; empty if none was found.")]
    onvif_url: str
    sub_tracks: list[TrackOut]
    transport: Annotated[str, Field(description="How the packets travelled.")]
    brand: str
    model: str
    firmware: str
    clock_offset_s: Annotated[float | None, Field(description="Its clock minus the server's.")]
    features: Annotated[list[str], Field(description="Of `events`, `ptz`, `talk` and `card`.")]
    advice: list[str]


class SubStreamOut(ApiModel):
    """The result of the search for a camera's sub stream."""

    found: Annotated[bool, Field(description="A smaller stream shows the same scene.")]
    reason: Annotated[str, Field(description="Why none was found.")] = ""
    used: Annotated[bool, Field(description="It is the camera's `detect_url` now.")] = False
    detect_url: Annotated[str, Field(description="Its address, without the login.")] = ""
    source: Annotated[
        Literal["brand", "onvif"] | None, Field(description="What has named the address.")
    ] = None
    codec: str = ""
    width: Annotated[int, Field(description="In square pixels.")] = 0
    height: int = 0
    fit: Annotated[
        StreamFit | None, Field(description="How it shows the main stream's picture.")
    ] = None
    advice: Annotated[str, Field(description="What analysis would lose with it.")] = ""
