"""Connects to cameras without RTSP: a GStreamer pipeline converts their stream to RTSP.

From then on they are handled like all other cameras. This module only describes pipelines; a
`PipelineRunner` runs them.
"""

import re
from collections.abc import Mapping
from dataclasses import replace
from functools import partial
from ipaddress import ip_address
from typing import Protocol
from urllib.parse import parse_qs, quote, unquote, unquote_to_bytes, urlsplit

from kilocam.cameras.ingest.connect import (
    HANDSHAKE_S,
    CameraConnection,
    Dialler,
    PipelineHandle,
    TcpDialler,
    connect,
    limit_connections,
)
from kilocam.cameras.ingest.errors import ConnectFailed
from kilocam.cameras.ingest.transport.certificate_pins import CertificatePins
from kilocam.cameras.ingest.transport.choice import TransportChoice
from kilocam.core import (
    AMBIGUOUS_URL_HINT,
    URL_PLACEHOLDER,
    GapCause,
    GStreamerElement,
    GStreamerPipeline,
    KilocamError,
    is_ambiguous_url,
    redact_camera_url,
    url_login,
    url_scheme,
)
from kilocam.core.network.network_rule import AddressClosed, NetworkRule
from kilocam.core.types.camera_options import Transport
from kilocam.media.rtsp.access_unit_reader import is_known_codec

_TIMEOUT_FACTOR = 2
"""A pipeline gets this multiple of the handshake timeout, because some cameras first wait for their
next key frame."""
_CAUSES = {"not-found": GapCause.NOT_FOUND, "not-authorized": GapCause.UNAUTHORIZED}
_QUEUE = GStreamerElement(
    factory="queue",
    properties={"max-size-buffers": "0", "max-size-time": "0", "max-size-bytes": "8000000"},
)
"""The pipeline element that lets a UDP source read each packet as it arrives.

Packets that wait in the kernel get late timestamps, and are lost in the end.
"""
_LISTENS = re.compile(r"(?i)(?:^|&)(?:mode=(?!caller(?:&|$))|local)")
"""Matches the options of an SRT address that make it listen on a port of this machine."""
_DECODE = GStreamerElement(factory="decodebin")
_URI_SOURCE = (GStreamerElement(factory="uridecodebin", properties={"uri": URL_PLACEHOLDER}),)
_HTTP = (
    GStreamerElement(factory="souphttpsrc", properties={
        "location": URL_PLACEHOLDER, "is-live": "true", "do-timestamp": "true", "timeout": "10",
    }),
    _DECODE,
)  # fmt: skip
_DEPAYLOADERS = {"MP2T": "rtpmp2tdepay", "H264": "rtph264depay", "H265": "rtph265depay"}
_USB_MODES = "; ".join(
    (
        "video/x-h264",
        *(
            f"{kind}, width=[1,1920], height=[1,1080], framerate=[10/1,{max_fps}/1]"
            for kind in ("image/jpeg", "video/x-raw")
            for max_fps in (15, 1000)
        ),
        "image/jpeg",
        "video/x-raw",
    )
)
"""Modes of a USB camera, the best first. GStreamer would take the largest one, however slow."""
_SOURCES: Mapping[str, tuple[GStreamerElement, ...]] = {
    "gst+rtsp": _URI_SOURCE,
    "gst+rtsps": _URI_SOURCE,
    "rtmp": (
        GStreamerElement(factory="rtmp2src", properties={"location": URL_PLACEHOLDER}),
        _DECODE,
    ),
    "rtmps": (
        GStreamerElement(factory="rtmp2src", properties={"location": URL_PLACEHOLDER}),
        _DECODE,
    ),
    "srt": (
        # Otherwise it would reconnect for ever and never report the error.
        GStreamerElement(
            factory="srtsrc", properties={"uri": URL_PLACEHOLDER, "auto-reconnect": "false"}
        ),
        _DECODE,
    ),
    "http": _HTTP,
    "https": _HTTP,
    "file": _URI_SOURCE,
}


class PipelineRunner(Protocol):
    """Runs GStreamer pipelines."""

    async def start(self, pipeline: GStreamerPipeline) -> PipelineHandle:
        """Start a pipeline that plays by RTSP; raises `KilocamError` if this machine cannot."""


def gstreamer_pipeline_for(address: str) -> GStreamerPipeline | None:
    """The pipeline for a camera without RTSP; None for cameras with RTSP.

    Raises:
        ConnectFailed: the address is not valid.
    """
    scheme, shown = url_scheme(address), redact_camera_url(address)
    address = scheme + address[len(scheme) :]  # GStreamer needs lower-case schemes
    if login := url_login(address):
        address = address.replace(f"{login}@", f"{_escaped(login)}@", 1)
    if scheme == "rtp":
        # The packets do not say what they contain; most senders without RTSP use MPEG-TS.
        place, _, query = address.replace("rtp", "udp", 1).partition("?")
        encoding = parse_qs(query).get("encoding-name", ["MP2T"])[0].upper()
        return GStreamerPipeline(address=place, shown=shown, elements=_rtp(place, encoding))
    if scheme == "udp":
        return GStreamerPipeline(
            address=address, shown=shown, elements=(_udp(address), _QUEUE, _DECODE)
        )
    if scheme == "v4l2":
        return GStreamerPipeline(address=address, shown=shown, elements=_usb(address, shown))
    elements = _SOURCES.get(scheme)
    if elements is None:
        return None
    if ".m3u8" in address and scheme.startswith("http"):
        elements = _URI_SOURCE  # an HLS playlist, whose files have their own timestamps
    return GStreamerPipeline(address=address.removeprefix("gst+"), shown=shown, elements=elements)


def _usb(address: str, shown: str) -> tuple[GStreamerElement, ...]:
    device = address.removeprefix("v4l2://")
    if not device.startswith("/"):  # the text could be a login, and device names are logged
        text = f"{shown} has no device; write it as v4l2:///dev/video0"
        raise ConnectFailed(GapCause.PROTOCOL, text)
    return (
        GStreamerElement(factory="v4l2src", properties={"device": device}),
        GStreamerElement(factory="capsfilter", properties={"caps": _USB_MODES}),
        _DECODE,
    )


def _escaped(login: str) -> str:
    """Escape the characters of a login that GStreamer would misinterpret."""
    return ":".join(quote(unquote_to_bytes(part), safe="") for part in login.split(":", 1))


def _udp(address: str, **more: str) -> GStreamerElement:
    """A UDP source; only multicast may share a port, or cameras would get each other's packets."""
    try:
        is_multicast = ip_address(urlsplit(address).hostname or "").is_multicast
    except ValueError:
        is_multicast = False
    properties = {
        "uri": URL_PLACEHOLDER,
        "reuse": str(is_multicast).lower(),
        "buffer-size": "2000000",
        **more,
    }
    return GStreamerElement(factory="udpsrc", properties=properties)


def _rtp(address: str, encoding: str) -> tuple[GStreamerElement, ...]:
    depayloader = _DEPAYLOADERS.get(encoding)
    if depayloader is None:
        known = ", ".join(_DEPAYLOADERS)
        raise ConnectFailed(
            GapCause.PROTOCOL,
            f"encoding-name {encoding[:20]!r} is not supported; use one of {known}",
        )
    caps = f"application/x-rtp,media=video,clock-rate=90000,encoding-name={encoding}"
    return (
        _udp(address, caps=caps),
        GStreamerElement(factory="rtpjitterbuffer"),
        GStreamerElement(factory=depayloader),
        _DECODE,
    )


async def connect_camera(
    address: str,
    dialler: Dialler,
    runner: PipelineRunner | None,
    *,
    within_s: float = HANDSHAKE_S,
    transport: Transport | TransportChoice = "tcp",
    pins: CertificatePins | None = None,
) -> CameraConnection:
    """Connect to any camera and start its stream; `transport` and `pins` are for `connect`.

    Raises:
        ConnectFailed: the camera does not play; the text has cause and remedy.
    """
    if is_ambiguous_url(address):
        text = f"address {redact_camera_url(address)!r} {AMBIGUOUS_URL_HINT}"
        raise ConnectFailed(GapCause.NOT_CONNECTED, text)
    pipeline = gstreamer_pipeline_for(address)
    if pipeline is not None:
        return await _connect_pipeline(pipeline, dialler, runner, within_s)
    direct = partial(connect, address, dialler, within_s=within_s, transport=transport, pins=pins)
    connected = await direct()
    if (pipeline := _converting_pipeline(address, connected)) is None:
        return connected
    connected.close()
    try:
        return await _connect_pipeline(pipeline, dialler, runner, within_s)
    except ConnectFailed:
        return await direct()  # stored as it comes


def _converting_pipeline(address: str, connected: CameraConnection) -> GStreamerPipeline | None:
    """The pipeline that converts an RTSP stream which Kilocam cannot read itself; else None.

    That is MPEG-TS in RTP (quirk 24), or an unknown codec behind `rtsps://`.
    """
    is_encrypted = url_scheme(address) == "rtsps"
    is_packed = any(track.codec == "mp2t" for track in connected.tracks)
    is_unknown = not all(is_known_codec(track.codec) for track in connected.tracks)
    if not is_packed and not (is_encrypted and is_unknown):
        return None
    if is_encrypted:
        address = f"{address.partition('#sha256=')[0]}#sha256={connected.fingerprint}"
    return gstreamer_pipeline_for(f"gst+{address}")


async def _connect_pipeline(
    pipeline: GStreamerPipeline, dialler: Dialler, runner: PipelineRunner | None, within_s: float
) -> CameraConnection:
    if runner is None:
        raise ConnectFailed(GapCause.NOT_CONNECTED, "GStreamer pipelines cannot run here")
    if isinstance(dialler, TcpDialler) and (rule := await dialler.rule()):
        pipeline = await _limited(pipeline, dialler, rule)
        with limit_connections(None):  # the pipeline's own server is on the loopback interface
            return await _connect_pipeline(pipeline, TcpDialler(), runner, within_s)
    try:
        running = await runner.start(pipeline)
    except KilocamError as error:
        raise ConnectFailed(GapCause.NOT_CONNECTED, str(error)) from None
    try:
        connected = await connect(running.url, dialler, within_s=_TIMEOUT_FACTOR * within_s)
    except ConnectFailed as failure:
        text = f"{pipeline.shown}: no picture came within {_TIMEOUT_FACTOR * within_s:g} s"
        no_picture = ConnectFailed(failure.cause, text)
        raise await explain_failure(no_picture, running, pipeline.shown) from None
    except BaseException:
        running.stop()
        raise
    return replace(
        connected, source=pipeline.shown, running=running, pipeline=pipeline.launch, transport=""
    )


async def _limited(
    pipeline: GStreamerPipeline, dialler: TcpDialler, rule: NetworkRule
) -> GStreamerPipeline:
    """Restrict a pipeline to the addresses that a tenant's network rule allows.

    The pipeline's process checks its TCP connections itself. For SRT and UDP, the host is resolved
    and checked here, and the pipeline gets the numeric address.
    """
    url, address = urlsplit(pipeline.address), pipeline.address
    try:
        host = str((await dialler.open_addresses(url.hostname or ""))[0][1][0])
        if url.scheme == "srt" and _LISTENS.search(unquote(url.query)):
            raise AddressClosed(rule.tenant)
    except OSError as error:
        text = f"{pipeline.shown} cannot be reached: {error.strerror or error}"
        raise ConnectFailed(GapCause.NOT_CONNECTED, text) from None
    if url.scheme in ("srt", "udp"):
        place = (f"[{host}]" if ":" in host else host) + (f":{url.port}" if url.port else "")
        query = f"?{url.query}" if url.query and url.scheme == "srt" else ""
        address = f"{url.scheme}://{place}{query}"
    return replace(pipeline, address=address, rule=rule)


async def explain_failure(
    failure: ConnectFailed, running: PipelineHandle, shown: str
) -> ConnectFailed:
    """Add the reason why a pipeline ended, if there is one, and stop its process."""
    try:
        reason = await running.read_exit_reason()
    finally:
        running.stop()
    if not reason:
        return failure
    cause = _CAUSES.get(running.kind, failure.cause)
    # The RTSP server of the pipeline has nothing to play, so the camera did not violate the
    # protocol. A local device is tried again soon, as there is no server to protect.
    if cause is GapCause.PROTOCOL or url_scheme(shown) == "v4l2":
        cause = GapCause.NOT_CONNECTED
    return ConnectFailed(cause, f"{shown}: {reason}")
