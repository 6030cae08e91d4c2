"""Finds the recordings on a camera's card, and their addresses for replay (ONVIF profile G)."""

import contextlib
from dataclasses import dataclass
from datetime import UTC, datetime
from urllib.parse import urlsplit
from xml.etree.ElementTree import Element

from kilocam.cameras.onvif.addresses import MAX_ADDRESS_LENGTH
from kilocam.cameras.onvif.card.errors import ReplayFailed
from kilocam.cameras.onvif.device import OnvifDevice
from kilocam.cameras.onvif.errors import OnvifAnswerError, OnvifError, OnvifFaultError
from kilocam.cameras.onvif.xml_values import find_all, read_text
from kilocam.core.types.camera_url import url_login, url_scheme

MAX_RECORDINGS = 32
_SEARCH_ROUNDS = 5
_WAIT_S = 2


@dataclass(frozen=True, slots=True, kw_only=True)
class CardRecording:
    """The footage of one source on a card."""

    token: str
    earliest_us: int | None = None
    """By the camera's clock; None if it does not tell."""


def offers_recordings(device: OnvifDevice) -> bool:
    """Whether the device has the services to find and to replay recordings."""
    return "replay" in device.features and bool({"search", "recording"} & device.features)


async def find_recordings(device: OnvifDevice) -> list[CardRecording]:
    """The recordings with video; by the service Search, else by the service Recording.

    Raises:
        OnvifError: the device does not tell.
    """
    if "search" in device.features:
        try:
            return await _search(device)
        except OnvifFaultError, OnvifAnswerError:
            if "recording" not in device.features:
                raise
    response = await device.call_xml("recording", "GetRecordings")
    return _with_video(find_all(response, "RecordingItem"))


async def _search(device: OnvifDevice) -> list[CardRecording]:
    arguments = {"Scope": {}, "MaxMatches": MAX_RECORDINGS, "KeepAliveTime": "PT30S"}
    token = read_text(await device.call_xml("search", "FindRecordings", arguments), "SearchToken")
    found: list[Element] = []
    for _ in range(_SEARCH_ROUNDS):
        asked = {"SearchToken": token, "WaitTime": f"PT{_WAIT_S}S"}
        results = await device.call_xml(
            "search", "GetRecordingSearchResults", asked, wait_s=_WAIT_S
        )
        found += find_all(results, "ResultList/RecordingInformation")[:MAX_RECORDINGS]
        if read_text(results, "ResultList/SearchState") == "Completed":
            break
    else:
        with contextlib.suppress(OnvifError):
            await device.call_xml("search", "EndSearch", {"SearchToken": token})
    return _with_video(found)


def _with_video(items: list[Element]) -> list[CardRecording]:
    found: dict[str, CardRecording] = {}
    for item in items:
        kinds = {(kind.text or "").strip() for kind in item.iterfind(".//{*}TrackType")}
        if (token := read_text(item, "RecordingToken")) and (not kinds or "Video" in kinds):
            earliest_us = _read_time_us(read_text(item, "EarliestRecording"))
            found[token] = CardRecording(token=token, earliest_us=earliest_us)
    return list(found.values())[:MAX_RECORDINGS]


def _read_time_us(text: str) -> int | None:
    try:
        moment = datetime.fromisoformat(text)
        return round(moment.replace(tzinfo=moment.tzinfo or UTC).timestamp() * 1e6)
    except ValueError, OverflowError:
        return None


async def read_replay_url(device: OnvifDevice, token: str, camera_url: str) -> str:
    """The RTSP address of a recording, on the configured host and with the camera's login.

    Raises:
        OnvifError: the device does not tell.
        ReplayFailed: the address is not one to send the login to.
    """
    setup = {"Stream": "RTP-Unicast", "Transport": {"Protocol": "RTSP"}}
    arguments = {"StreamSetup": setup, "RecordingToken": token}
    response = await device.call_xml("replay", "GetReplayUri", arguments)
    url = urlsplit(device.own_address(read_text(response, "Uri", MAX_ADDRESS_LENGTH)))
    if url.scheme not in ("rtsp", "rtsps"):
        raise ReplayFailed("it offers its recordings by no RTSP address; update its firmware")
    if url.scheme == "rtsp" and url_scheme(camera_url).endswith("rtsps"):
        raise ReplayFailed(
            "it offers its recordings without encryption, though its url has it; "
            "switch on RTSP over TLS for playback in the camera"
        )
    login = url_login(camera_url)
    return url._replace(netloc=f"{login}@{url.netloc}" if login else url.netloc).geturl()
