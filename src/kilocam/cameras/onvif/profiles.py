"""A device's media profiles, and the choice of main and sub stream among them."""

from collections.abc import Sequence
from dataclasses import dataclass, replace
from urllib.parse import unquote
from xml.etree.ElementTree import Element

from kilocam.cameras.onvif.addresses import MAX_ADDRESS_LENGTH
from kilocam.cameras.onvif.device import OnvifDevice
from kilocam.cameras.onvif.errors import OnvifAnswerError, OnvifFaultError
from kilocam.cameras.onvif.xml_values import clean_text, find_all, find_one, read_number, read_text

MAX_PROFILE_COUNT = 64
MIN_SUB_WIDTH = 480
"""A narrower picture loses small objects, so it is the sub stream only if no other one is left."""
_PARTS = {"media2": "Configurations/{}", "media": "{}Configuration"}


@dataclass(frozen=True, slots=True, kw_only=True)
class MediaProfile:
    """One video stream of a device. Numbers that the device does not tell are 0."""

    token: str
    name: str = ""
    encoding: str = ""
    """`H264`, `H265`, `JPEG`, `MPEG4` or `MPV4-ES`, as the device names it."""
    width: int = 0
    height: int = 0
    fps: float = 0
    bitrate_kbps: int = 0
    has_audio: bool = False
    has_ptz: bool = False
    has_audio_output: bool = False
    video_source: str = ""
    """The sensor or input; recorders and cameras with several lenses have more than one."""
    source_configuration: str = ""
    """The other name by which notifications refer to the video source."""
    url: str = ""
    """The RTSP address on the configured host, without a login."""


async def read_profiles(device: OnvifDevice) -> list[MediaProfile]:
    """All profiles with video, in the device's order. Media2 is first, as only it knows H.265.

    Raises:
        OnvifError: the device has no media service, or a call failed.
    """
    if "media2" in device.features:
        try:
            if (profiles := await _read(device, "media2")) or "media" not in device.features:
                return profiles
        except OnvifFaultError, OnvifAnswerError:
            if "media" not in device.features:
                raise
    return await _read(device, "media")


def choose_streams(profiles: Sequence[MediaProfile]) -> tuple[MediaProfile, MediaProfile | None]:
    """The main stream and the sub stream of the first profile's video source.

    Main is the largest picture, and sub is the smallest one that is good for analysis. JPEG is
    chosen only if there is nothing else, because it needs ten times the bit rate.

    Raises:
        OnvifAnswerError: there is no profile.
    """
    if not profiles:
        raise OnvifAnswerError(
            "the camera has no ONVIF profile with video; create one in its setup"
        )
    same = [each for each in profiles if each.video_source == profiles[0].video_source]
    usable = [each for each in same if each.encoding != "JPEG"] or same
    main = max(usable, key=_pixels)
    smaller = [
        each for each in usable if 0 < _pixels(each) < _pixels(main) and each.url != main.url
    ]
    if wide := [each for each in smaller if each.width >= MIN_SUB_WIDTH]:
        return main, min(wide, key=_pixels)
    return main, max(smaller, key=_pixels, default=None)


def find_own_sources(profiles: Sequence[MediaProfile], camera_url: str) -> set[str]:
    """The video sources of the profiles that a camera's address matches."""
    path, parameters = _split_stream(camera_url)
    return {
        each.video_source
        for each in profiles
        if (theirs := _split_stream(each.url))[0] == path and theirs[1] >= parameters
    }


def find_other_sources(profiles: Sequence[MediaProfile], camera_url: str) -> frozenset[str]:
    """The names of the video sources that a camera does not show, such as a recorder's channels.

    Empty if the camera's address does not tell which source it is.
    """
    own = find_own_sources(profiles, camera_url)
    names: dict[bool, set[str]] = {True: set(), False: set()}
    for each in profiles:
        names[each.video_source in own] |= {each.video_source, each.source_configuration}
    return frozenset(names[False] - names[True] - {""} if own else ())


def _split_stream(url: str) -> tuple[str, set[str]]:
    """Path and parameters; a device names more parameters than users write."""
    target = url.partition("://")[2].rpartition("@")[2].partition("/")[2].partition("#")[0]
    path, _, query = unquote(target).lower().partition("?")
    return path.rstrip("/"), set(query.split("&")) - {""}


def _pixels(profile: MediaProfile) -> int:
    return profile.width * profile.height


async def _read(device: OnvifDevice, service: str) -> list[MediaProfile]:
    arguments = {"Type": "All"} if service == "media2" else {}
    response = await device.call_xml(service, "GetProfiles", arguments)
    profiles, refusal = [], None
    for element in find_all(response, "Profiles")[:MAX_PROFILE_COUNT]:
        if (profile := _parse_profile(element, _PARTS[service])) is None:
            continue
        try:
            profiles.append(replace(profile, url=await _read_url(device, service, profile.token)))
        except (OnvifFaultError, OnvifAnswerError) as error:  # a stream that is switched off
            refusal = error
    if refusal is not None and not profiles:
        raise refusal
    return profiles


def _parse_profile(element: Element, part: str) -> MediaProfile | None:
    def has(*names: str) -> bool:
        paths = [part.format(name) for name in names]
        return any(find_all(element, p) or find_all(element, f"Extension/{p}") for p in paths)

    encoder = find_one(element, part.format("VideoEncoder"))
    if encoder is None or not (token := clean_text(element.get("token"))):
        return None
    source = find_one(element, part.format("VideoSource"))
    return MediaProfile(
        token=token,
        name=read_text(element, "Name"),
        encoding=read_text(encoder, "Encoding").upper(),
        width=int(read_number(encoder, "Resolution/Width")),
        height=int(read_number(encoder, "Resolution/Height")),
        fps=read_number(encoder, "RateControl/FrameRateLimit"),
        bitrate_kbps=int(read_number(encoder, "RateControl/BitrateLimit")),
        has_audio=has("AudioEncoder"),
        has_ptz=has("PTZ"),
        has_audio_output=has("AudioOutput", "AudioDecoder"),
        video_source=read_text(source, "SourceToken"),
        source_configuration="" if source is None else clean_text(source.get("token")),
    )


async def _read_url(device: OnvifDevice, service: str, token: str) -> str:
    setup = {"Stream": "RTP-Unicast", "Transport": {"Protocol": "RTSP"}}
    wish: dict[str, object] = (
        {"Protocol": "RTSP"} if service == "media2" else {"StreamSetup": setup}
    )
    response = await device.call_xml(service, "GetStreamUri", {**wish, "ProfileToken": token})
    path = "Uri" if service == "media2" else "MediaUri/Uri"
    url = device.own_address(read_text(response, path, MAX_ADDRESS_LENGTH))
    # Other schemes, such as file://, would let a camera choose what this machine opens.
    if not url.startswith(("rtsp://", "rtsps://")):
        raise OnvifAnswerError(f"{device} names no RTSP address for the profile {token!r}")
    return url
