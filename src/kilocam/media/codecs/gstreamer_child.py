"""Run GStreamer pipelines with the system's Python; this file imports nothing from Kilocam.

It reads commands from standard input, one JSON object per line, and forks a process for each
pipeline. So a crash, leak or hang affects one pipeline, and the processes share most memory. Each
is an RTSP server on the loopback interface with a secret path, and ends when its client leaves. It
reports on standard output where it plays, why it ends, and that it has ended:

    {"start": 7, "address": "rtmp://…", "notes": "/…", "elements": [["rtmp2src", {…}], …]}
    {"stop": 7}

    {"run": 7, "url": "rtsp://…", "graph": "…"}     {"run": 7, "why": "…", "kind": "not-found"}
    {"run": 7}

A start may have a `rule` (`NetworkRule.as_json`), which all connections of the pipeline keep to.
`graph` names an abstract Unix socket that gives the pipeline's graph in DOT. If the address is a
folder, the next video file in it is played, and a file in `notes` records its name. The folder is
read in this process, so that a network share that hangs affects one camera only.
"""

import contextlib
import ctypes
import hashlib
import ipaddress
import json
import mmap
import os
import re
import secrets
import select
import signal
import socket
import struct
import sys
import threading
import time
from pathlib import Path
from typing import Any
from urllib.parse import unquote

import gi

gi.require_version("Gst", "1.0")
gi.require_version("GstRtspServer", "1.0")
from gi.repository import Gio, GLib, GObject, Gst, GstRtspServer  # noqa: E402

Gst.init(None)  # starts no thread, so it is safe before forking

CHECK_S = 0.5
STALL_TIMEOUT_S = 3.0
"""Time without data after which a pipeline is ended; or three times its longest pause so far."""
HEARTBEAT_TIMEOUT_S = 2.0
"""A process without a heartbeat for this time is killed."""
START_TIMEOUT_S = 10.0
"""Like `STALL_TIMEOUT_S`, for the first seconds, when the usual pauses are unknown."""
_ANSWER_MS = 200
"""Delay before a failed pipeline ends, so that its client gets an answer."""
NO_VIEWER_TIMEOUT_S = 20
"""A pipeline ends if no client connects within this time."""
MEMORY_MB = 500
STILL_S = 10
"""A video file that changed within this time may still be incomplete."""
_VIDEO_SUFFIXES = (
    ".3gp", ".asf", ".avi", ".flv", ".m2ts", ".m4v", ".mkv", ".mov", ".mp4", ".mpeg", ".mpg",
    ".mts", ".ts", ".webm", ".wmv",
)  # fmt: skip
_PR_SET_PDEATHSIG = 1
# The parser adds parameter sets once before each key frame. The payloader would add them before
# each slice, which readers take for separate pictures.
_H264 = (
    "h264parse config-interval=-1 ! rtph264pay name=pay config-interval=0 "
    "aggregate-mode=zero-latency"
)
_H265 = _H264.replace("264", "265")
_CHAINS = {
    "video/x-h264": _H264,
    "video/x-h265": _H265,
    "audio/mpeg": "aacparse ! rtpmp4gpay name=pay",
    "audio/x-opus": "rtpopuspay name=pay",
    "audio/x-mulaw": "rtppcmupay name=pay",
    "audio/x-alaw": "rtppcmapay name=pay",
    # Other codecs are decoded, and encoded to H.264 or Opus.
    "video/x-raw": (
        "queue ! videoconvert ! video/x-raw,format=I420 ! x264enc tune=zerolatency pass=qual "
        f"quantizer=20 speed-preset=veryfast key-int-max=30 option-string=scenecut=0 "
        f"! {_H264}"
    ),
    "audio/x-raw": "queue ! audioconvert ! audioresample ! opusenc ! rtpopuspay name=pay",
}
_TAKEN = Gst.Caps.from_string(
    "video/x-h264,parsed=(boolean)true; video/x-h265,parsed=(boolean)true; "
    "audio/mpeg,framed=(boolean)true,mpegversion=4; audio/x-opus; audio/x-mulaw; audio/x-alaw; "
    "video/x-raw; audio/x-raw"
)
"""Formats that are not decoded further."""
_CHOSEN: dict[str, dict[str, Any]] = {
    "multipartdemux": {"single-stream": True},  # else it waits for more streams for ever
    "rtspsrc": {"latency": 200},  # ms of buffer for reordering packets; the default is 2000
}
"""Properties for elements that GStreamer adds by itself."""
_NETWORK = frozenset(
    {"http", "https", "rtsp", "rtsps", "rtspt", "rtspu", "rtmp", "rtmps", "srt", "udp", "rtp"}
)
_GRAPH = (
    Gst.DebugGraphDetails.MEDIA_TYPE
    | Gst.DebugGraphDetails.CAPS_DETAILS
    | Gst.DebugGraphDetails.STATES
)
"""Details of a graph; without properties, which include addresses with passwords."""
_ADDRESS = re.compile(r"\w+://[^\s\"\\]+")
"""Addresses to remove from texts; a camera's caps may contain its own address with the login."""
_RESOURCE_ERRORS, _STREAM_ERRORS = Gst.ResourceError.quark(), Gst.StreamError.quark()
_USED_IN_THREADS = (
    *(getattr(each, name) for each in (Gst, GstRtspServer) for name in dir(each)
      if name[0].isupper()),
    # Not all of Gio: some of its classes start a thread.
    Gio.TlsCertificateFlags, Gio.TlsCertificate, Gio.TlsClientConnection, Gio.TlsConnection,
    Gio.SocketClientEvent, Gio.TcpConnection, Gio.InetSocketAddress, Gio.InetAddress,
    Gio.NetworkAddress,
)  # fmt: skip
"""Looked up here: `gi` makes a class at its first use, and other threads can see it unfinished."""
_JUDGED_SOURCES = frozenset({"souphttpsrc", "rtspsrc", "rtmp2src", "appsrc"})
"""They connect through GIO, where `ConnectionGuard` sees it, or not at all."""
_NAT64 = ipaddress.IPv6Network("64:ff9b::/96")
_SOUND_JITTER_NS = 200_000_000
_KINDS = frozenset({"not-found", "not-authorized"})
"""GStreamer's names of errors that the parent process handles specially."""


def write_message(**fields: object) -> None:
    """Write a line with a single call, because all processes share the pipe."""
    os.write(1, json.dumps(fields).encode() + b"\n")


def next_video_file(folder: Path, notes: Path) -> Path:
    """The video file after the last played one, by name; it is recorded as played.

    Raises:
        LookupError: there is no such file; the text has the reason.
        OSError: the folder cannot be read.
    """
    next(folder.iterdir(), None)  # raises an error for an unreadable folder, which `walk` skips
    note = notes / hashlib.sha256(os.fsencode(folder)).hexdigest()[:16]
    last = os.fsdecode(note.read_bytes()) if note.exists() else ""
    after = _order(last)
    files = (
        (_order(path), path)
        for place, _, names in os.walk(folder)
        for name in names
        if name[0] != "." and name.lower().endswith(_VIDEO_SUFFIXES)
        for path in (f"{place}/{name}",)
    )
    _, found = min((each for each in files if each[0] > after), default=((), ""))
    if not found:
        raise LookupError(
            f"there is no new video file after {Path(last).name}"
            if last
            else "the folder has no video file"
        )
    file = Path(found)
    if abs(time.time() - file.stat().st_mtime) < STILL_S:
        raise LookupError(f"{file.name} is still being written")
    notes.mkdir(exist_ok=True)
    new = note.with_suffix(".new")
    new.write_bytes(os.fsencode(file))
    new.replace(note)
    return file


def _order(path: str) -> list[str | int]:
    """Sort key that orders numbers in names by value: 9 before 10."""
    parts = re.split(r"(\d+)", path)
    return [int(part) if n % 2 else part for n, part in enumerate(parts)]


class ConnectionGuard:
    """Ends this process before it connects to an address that the rule of a tenant closes.

    Redirects and playlists name further addresses, so the camera's own address tells too little.
    """

    def __init__(self, number: int, rule: dict[str, Any]) -> None:
        self._number = number
        self._refusal = rule["refusal"]
        self._closed = frozenset(rule["closed"])
        self._ranges = [(ipaddress.ip_network(each), is_open) for each, is_open in rule["ranges"]]

    def install(self, first_element: str) -> None:
        """Watch all connections of GIO, and remove the sources that connect in other ways."""
        registry = Gst.Registry.get()
        for factory in registry.get_feature_list(Gst.ElementFactory):
            is_source = factory.get_uri_type() == Gst.URIType.SRC
            if is_source and factory.get_name() not in {*_JUDGED_SOURCES, first_element}:
                registry.remove_feature(factory)
        os.environ["GIO_USE_PROXY_RESOLVER"] = "dummy"  # a proxy would connect unchecked
        self._client = Gio.SocketClient()  # the signal exists only while its class is in use
        GObject.add_emission_hook(Gio.SocketClient, "event", self._judge)

    def _judge(self, _client: object, event: Any, _target: object, connection: Any) -> bool:
        if event == Gio.SocketClientEvent.CONNECTING:
            is_open = False
            try:
                is_open = self._allows(connection.get_remote_address().get_address().to_string())
            finally:  # also after an error
                if not is_open:
                    write_message(run=self._number, why=self._refusal, kind="")
                    os._exit(0)
        return True

    def _allows(self, text: str) -> bool:
        address = ipaddress.ip_address(text.partition("%")[0])
        if isinstance(address, ipaddress.IPv6Address) and (
            address.ipv4_mapped or address in _NAT64
        ):
            address = ipaddress.IPv4Address(address.packed[-4:])
        verdicts = (is_open for each, is_open in self._ranges if address in each)
        return str(address) not in self._closed and next(verdicts, False)


class PipelineProcess:
    """A pipeline and its RTSP server, in a process of their own."""

    def __init__(self, command: dict[str, Any], heartbeat: mmap.mmap) -> None:
        self._number = command["start"]
        self._heartbeat = heartbeat
        self._address, _, pin = command["address"].partition("#sha256=")
        self._pin = pin.replace(":", "").lower()
        """Expected SHA-256 fingerprint of the camera's certificate."""
        self._distrusted = False
        """The camera's certificate was refused; later errors are only consequences."""
        self._notes = Path(command["notes"])
        self._file = ""
        """Name of the video file that is played, if the address is a folder."""
        self._outer_bin: Any = None
        self._elements = command["elements"]
        self._guard = command.get("rule") and ConnectionGuard(self._number, command["rule"])
        self._loop = GLib.MainLoop()
        self._no_viewer_timer = 0
        self._streams = 0
        self._numbering = threading.Lock()
        """Each stream arrives in a thread of its own, and needs a number of its own."""
        self._ended_streams: set[str] = set()
        """Streams that have ended."""
        self._ready = False
        """All initial streams are known and announced to the client."""
        self._last_warning = ""
        """The source's last warning."""
        self.media: Any = None
        """The server's object for the pipeline."""
        self._added: set[str] = set()
        """Kinds of the elements that GStreamer added by itself."""
        self._first_element: Any = None
        self._picture_ns = 0
        """Time of the last single picture."""
        self._reason = ""
        self._kind = ""
        self._has_new_data = False
        # Numbers of checks: those with new data, those without since then, and the longest pause.
        self._active_checks = self._idle_checks = self._longest_idle = 0

    def serve(self) -> None:
        """Serve the pipeline until the client leaves or the pipeline ends."""
        folder = Path(unquote(self._address.removeprefix("file://")))
        if self._address.startswith("file:") and folder.is_dir():
            try:
                file = next_video_file(folder, self._notes)
            except (LookupError, OSError) as error:
                self.end(str(error))
                return
            self._file, self._address = file.name, file.as_uri()
        if self._guard:
            self._guard.install(self._elements[0][0])
        server = GstRtspServer.RTSPServer()
        server.set_address("127.0.0.1")
        server.set_service("0")
        server.connect("client-connected", self._client_connected)
        path = f"/{secrets.token_urlsafe(24)}"  # secret from other users of this machine
        server.get_mount_points().add_factory(path, _Factory(self))
        server.attach(None)
        self._no_viewer_timer = GLib.timeout_add_seconds(NO_VIEWER_TIMEOUT_S, self._loop.quit)
        GLib.timeout_add(int(1000 * CHECK_S), self._check)
        url = f"rtsp://127.0.0.1:{server.get_bound_port()}{path}"
        write_message(run=self._number, url=url, graph=self._open_graph_socket())
        self._loop.run()

    def source(self) -> Any:
        """Build the pipeline: the elements, and a payloader for each stream of the last one."""
        bin_ = Gst.Bin.new("dynpay0")  # with this name, the server waits for its pads
        last: Any = None
        for factory, properties in self._elements:
            element = Gst.ElementFactory.make(factory)
            if element is None:
                self.end(f"GStreamer has no element {factory!r}; install the plug-in that has it")
                return None
            for name, value in properties.items():
                Gst.util_set_object_arg(element, name, value.replace("{address}", self._address))
            bin_.add(element)
            if last is not None:
                last.link(element)
            else:
                self._first_element = element
            last = element
        bin_.connect("deep-element-added", self._configure_element)
        last.set_property("caps", _TAKEN)
        last.connect("pad-added", self._add_payloader, bin_)
        last.connect("no-more-pads", self._announce, bin_)
        outer = Gst.Bin.new()
        outer.add(bin_)
        self._outer_bin = outer
        return outer

    def handle_message(self, message: Any) -> None:
        """Handle an error, or a warning, which may have the only hint at a later error's cause."""
        warning = message.type == Gst.MessageType.WARNING
        error, more = message.parse_warning() if warning else message.parse_error()
        known = error.domain == GLib.quark_to_string(_RESOURCE_ERRORS)
        kind = Gst.ResourceError(error.code).value_nick if known else ""
        kind = kind if kind in _KINDS else ""
        why, details = error.message, (more or "").strip().rpartition("\n")[2]
        if "Permission denied" in details:
            why = f"{why.rstrip('.')}: permission denied"
        elif details.startswith("Missing ") or (
            known and not kind and why == Gst.error_get_message(_RESOURCE_ERRORS, error.code)
        ):
            why = details or why  # GStreamer's standard text does not say what is wrong
        if warning:
            self._last_warning = why if known else self._last_warning
            return
        if error.matches(_STREAM_ERRORS, Gst.StreamError.FAILED):
            why = self._last_warning or why
            if why == error.message and not (self._has_new_data or self._active_checks):
                also = ", certificate" if self._address.startswith("https:") else ""
                why = f"no data can be read; check host, port, path{also}"
        # One error causes several messages; those about resources say most.
        self.end(why, kind, better=known and not self._distrusted)

    def end(self, why: str, kind: str = "", *, better: bool = False) -> None:
        """End soon, after the client got its answer; `better` replaces an earlier reason."""
        if not self._reason:
            GLib.timeout_add(_ANSWER_MS, self._loop.quit)
        if better or not self._reason:
            self._reason, self._kind = why, kind

    def report_end(self) -> None:
        """Write the reason why the pipeline ended."""
        device = self._address.removeprefix("v4l2://")
        if self._reason and device != self._address and not Path(device).exists():
            self._reason = "no camera is plugged in there"
        if self._reason:
            why = _ADDRESS.sub("it", self._reason.replace(self._address, "it"))[:500]
            why = f"{self._file}: {why}" if self._file else why
            write_message(run=self._number, why=why, kind=self._kind)

    def _open_graph_socket(self) -> str:
        listener = socket.socket(socket.AF_UNIX)
        name = f"kilocam-{secrets.token_urlsafe(12)}"
        listener.bind(f"\0{name}")
        listener.listen()
        GLib.io_add_watch(listener.fileno(), 0, GLib.IOCondition.IN, self._send_graph, listener)
        return name

    def _send_graph(self, _fd: int, _: object, listener: socket.socket) -> bool:
        """Send the graph, only to root or this process's user: the socket's name is not secret."""
        client, _address = listener.accept()
        client.settimeout(CHECK_S)
        with client, contextlib.suppress(OSError):
            peer = client.getsockopt(socket.SOL_SOCKET, socket.SO_PEERCRED, 12)
            if self._outer_bin is not None and struct.unpack("3i", peer)[1] in (0, os.getuid()):
                whole = self._outer_bin.get_parent() or self._outer_bin
                dot = Gst.debug_bin_to_dot_data(whole, _GRAPH)
                client.sendall(_ADDRESS.sub("***", dot).encode())
        return True

    def _configure_element(self, _bin: object, _within: object, element: Any) -> None:
        """Check and configure an element that GStreamer added by itself."""
        factory = element.get_factory()
        if factory is not None and factory.get_uri_type() == Gst.URIType.SRC:
            self._check_source(element, factory)
        chosen = factory.get_name() if factory else ""
        for name, value in _CHOSEN.get(chosen, {}).items():
            element.set_property(name, value)
        self._added.add(chosen)
        if chosen == "tsdemux" and self._is_endless_http():
            # HTTP delivers in bursts, which it would take for a wrong clock, and bend all times.
            # So the camera's times stay, and the camera sets the pace.
            element.set_property("ignore-pcr", True)
            self.media.set_rate_control(False)
        if chosen == "rtspsrc" and self._guard:  # with UDP, the camera says where reports go
            Gst.util_set_object_arg(element, "protocols", "tcp")
        if chosen == "rtspsrc" and self._address.startswith("rtsps:"):
            self._secure(element)
        if chosen == "rtspsrc":
            # The server waits for a first packet of each track, which may never come for metadata.
            element.connect("select-stream", lambda _, __, caps: _is_media(caps))
        if chosen == "multipartdemux":
            kind = Gst.PadProbeType.BUFFER
            element.connect("pad-added", lambda _, pad: pad.add_probe(kind, self._stamp))

    def _is_endless_http(self) -> bool:
        """Whether the data is one answer by HTTP that goes on for ever: no file, no playlist."""
        if self._elements[0][0] != "souphttpsrc" or "hlsdemux" in self._added:
            return False
        has_size, size = self._first_element.query_duration(Gst.Format.BYTES)
        return not has_size or size <= 0

    def _secure(self, source: Any) -> None:
        """Use only the encrypted connection, and check the camera's certificate."""
        Gst.util_set_object_arg(source, "protocols", "tcp+tls")
        if self._pin:
            source.set_property("tls-database", _EmptyTlsDatabase())
        source.connect("accept-certificate", lambda _, __, shown, ___: self._accept(shown))

    def _accept(self, certificate: Any) -> bool:
        """Whether a certificate without a known authority has the expected fingerprint."""
        print_ = hashlib.sha256(bytes(certificate.get_property("certificate"))).hexdigest()
        if print_ == self._pin:
            return True
        self._distrusted = True
        wrong = (
            "does not match the fingerprint in its address"
            if self._pin
            else "is signed by an unknown authority"
        )
        self.end(
            f"its certificate {wrong}; if the camera's own certificate has the SHA-256 fingerprint "
            f"{print_}, add #sha256={print_} to the end of the address",
            better=True,
        )
        return False

    def _stamp(self, _: object, info: Any) -> Any:
        """Set times of pictures that arrive together, as only the first one has a time."""
        picture = info.get_buffer()
        known = picture.pts if picture.pts != Gst.CLOCK_TIME_NONE else 0
        picture.pts = self._picture_ns = max(known, self._picture_ns + Gst.MSECOND)
        return Gst.PadProbeReturn.OK

    def _check_source(self, element: Any, factory: Any) -> None:
        """Refuse local files as sources: a camera may send a playlist that names them."""
        scheme = (element.get_uri() or "").partition(":")[0].lower()
        remote = _NETWORK & set(factory.get_uri_protocols()) and (not scheme or scheme in _NETWORK)
        fine = remote or self._address.startswith("file:")
        if self._file:  # a playlist in a watched folder must not name other files
            fine = unquote(element.get_uri()) == unquote(self._address)
        if not fine:
            self.end("it refers to other files of this machine, which is not allowed")
            self.report_end()
            os._exit(0)  # before such a file is read

    def _announce(self, _: object, bin_: Any) -> None:
        self._ready = True
        bin_.no_more_pads()

    def _add_payloader(self, _: object, pad: Any, bin_: Any) -> None:
        caps = pad.get_current_caps() or pad.query_caps()
        described = _CHAINS.get(caps.get_structure(0).get_name())
        try:
            chain = Gst.parse_bin_from_description(described or "fakesink async=false", True)
        except GLib.Error as error:
            self.end(f"GStreamer cannot convert it: {error.message}; install the missing plug-in")
            return
        bin_.add(chain)
        chain.sync_state_with_parent()
        pad.link(chain.get_static_pad("sink"))
        if described is None:
            return
        if self._ready:  # other streams were announced to the client
            self.end("it sends something else than before", better=True)
        payloader, kind = chain.get_by_name("pay"), caps.get_structure(0).get_name()
        with self._numbering:
            number = self._streams
            self._streams += 1
        payloader.set_property("pt", 96 + number)
        if "tsdemux" in self._added and kind in ("audio/mpeg", "audio/x-opus"):
            times = _EvenSoundTimes(is_opus=kind == "audio/x-opus")
            payloader.get_static_pad("sink").add_probe(Gst.PadProbeType.BUFFER, times.stamp)
        out = Gst.GhostPad.new(f"src_{number}", chain.get_static_pad("src"))
        out.set_active(True)
        pad.add_probe(Gst.PadProbeType.BUFFER, self._data_arrived)
        out.add_probe(Gst.PadProbeType.EVENT_DOWNSTREAM, self._event_passed)
        bin_.add_pad(out)

    def _data_arrived(self, *_: object) -> Any:
        self._has_new_data = True
        return Gst.PadProbeReturn.OK

    def _event_passed(self, pad: Any, info: Any) -> Any:
        """End when all streams have ended; the pipeline's own message can be 10 s late."""
        if info.get_event().type == Gst.EventType.EOS:
            self._ended_streams.add(pad.get_name())
            if len(self._ended_streams) == self._streams:
                GLib.idle_add(self.end, "it has reached its end")
        return Gst.PadProbeReturn.OK

    def _client_connected(self, _: object, client: Any) -> None:
        if self._no_viewer_timer:
            GLib.source_remove(self._no_viewer_timer)
            self._no_viewer_timer = 0
        client.connect("closed", lambda _: self._loop.quit())

    def _check(self) -> bool:
        self._heartbeat[0] = self._heartbeat[0] % 255 + 1
        if self._has_new_data:
            self._last_warning = ""  # data arrived, so the warning is outdated
            self._longest_idle = max(self._longest_idle, self._idle_checks)
            self._active_checks += 1
            self._idle_checks, self._has_new_data = 0, False
        elif self._active_checks:
            self._idle_checks += 1
        limit_s = START_TIMEOUT_S
        if self._active_checks * CHECK_S >= START_TIMEOUT_S:
            limit_s = max(STALL_TIMEOUT_S, 3 * self._longest_idle * CHECK_S)
        if self._idle_checks * CHECK_S >= limit_s:
            self.end(f"no data for {limit_s:g} s")
        pages = int(Path("/proc/self/statm").read_text().split()[1])
        if pages * os.sysconf("SC_PAGE_SIZE") > MEMORY_MB << 20:
            self.end(f"its GStreamer pipeline used more than {MEMORY_MB} MB of memory")
        return True


class _EvenSoundTimes:
    """Lets each frame of sound begin where the last one ended, unless its time is far from there.

    In MPEG-TS only the first of several frames has a time, and GStreamer moves that by the delay of
    the network. Frames that overlap would be left out of playback and exports.
    """

    def __init__(self, *, is_opus: bool) -> None:
        self._is_opus = is_opus
        self._end_ns = -1

    def stamp(self, _: object, info: Any) -> Any:
        frame = info.get_buffer()
        is_unknown = frame.pts == Gst.CLOCK_TIME_NONE
        if self._end_ns >= 0 and (is_unknown or abs(frame.pts - self._end_ns) < _SOUND_JITTER_NS):
            frame.pts = self._end_ns
        length_ns = _opus_ns(frame.extract_dup(0, 2)) if self._is_opus else frame.duration
        if Gst.CLOCK_TIME_NONE not in (frame.pts, length_ns):
            self._end_ns = frame.pts + length_ns
        return Gst.PadProbeReturn.OK


def _opus_ns(head: bytes) -> int:
    """The length of an Opus packet, by its first two bytes (RFC 6716 section 3.1)."""
    first, second = head.ljust(2, b"\0")
    frame_ms = [*[10, 20, 40, 60] * 3, *[10, 20] * 2, *[2.5, 5, 10, 20] * 4][first >> 3]
    return round(frame_ms * 1_000_000) * (1, 2, 2, second & 63)[first & 3]


def _is_media(caps: Any) -> bool:
    """Whether an RTSP track has pictures or sound from the camera, by its SDP attributes.

    A `sendonly` audio track is a back channel, from the client to the camera (ONVIF).
    """
    sdp = caps.get_structure(0)
    back = sdp.has_field("a-sendonly") or sdp.has_field("a-inactive")
    return sdp.get_string("media") == "video" or (sdp.get_string("media") == "audio" and not back)


class _EmptyTlsDatabase(Gio.TlsDatabase):  # type: ignore[misc]  # gi has no types
    """A database without authorities, so that `_accept` checks every certificate."""

    def do_verify_chain(self, *_: object) -> Any:
        return Gio.TlsCertificateFlags.UNKNOWN_CA


class _Factory(GstRtspServer.RTSPMediaFactory):  # type: ignore[misc]  # gi has no types
    def __init__(self, run: PipelineProcess) -> None:
        super().__init__()
        self._run = run

    def do_create_element(self, _: object) -> Any:
        return self._run.source()

    def do_configure(self, media: Any) -> None:
        """Handle errors synchronously, as those on the bus are lost when the pipeline ends."""
        GstRtspServer.RTSPMediaFactory.do_configure(self, media)
        self._run.media = media
        bus = media.get_element().get_parent().get_bus()
        bus.enable_sync_message_emission()
        for kind in ("error", "warning"):
            bus.connect(
                f"sync-message::{kind}", lambda _, message: self._run.handle_message(message)
            )


class ForkedPipeline:
    """A pipeline's process, as the fork server sees it."""

    def __init__(self, number: int, heartbeat: mmap.mmap) -> None:
        self.number = number
        self.why = ""
        self._heartbeat = heartbeat
        self._last = self._missed = self._beats = 0

    def is_stalled(self, pid: int) -> bool:
        """Whether the heartbeat has stopped; called every `CHECK_S`.

        Counting calls instead of time ignores pauses of the whole machine. Before its first
        heartbeat, a process may still search a folder, until the parent's start timeout. After it,
        the process loads plug-ins, which is slow on a busy machine.
        """
        heartbeat = self._heartbeat[0]
        self._beats += heartbeat != self._last
        alive, self._last = not heartbeat or heartbeat != self._last, heartbeat
        self._missed = 0 if alive else self._missed + 1
        is_silent = self._missed * CHECK_S >= HEARTBEAT_TIMEOUT_S
        if is_silent and self._beats * CHECK_S < START_TIMEOUT_S:
            fields = Path(f"/proc/{pid}/stat").read_bytes().rpartition(b")")[2].split()
            cpu_s = (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")
            return fields[0] != b"R" or cpu_s > START_TIMEOUT_S
        return is_silent


class ForkServer:
    """Forks a process for each pipeline, kills those that hang, and reports those that ended."""

    def __init__(self) -> None:
        self._children: dict[int, ForkedPipeline] = {}
        self._input = b""
        self._checked_s = 0.0

    def work(self) -> None:
        """Handle commands until standard input ends; the pipelines' processes die with this one."""
        woken, wakes = socket.socketpair()
        sources: list[Any] = [0, woken]
        wakes.setblocking(False)
        signal.set_wakeup_fd(wakes.fileno())
        signal.signal(signal.SIGCHLD, lambda *_: None)
        while True:
            ready, _, _ = select.select(sources, [], [], CHECK_S if self._children else None)
            self._check()
            if woken in ready:
                woken.recv(4096)
                self._reap()
            if 0 in ready:
                data = os.read(0, 1 << 16)
                if not data:
                    return
                *lines, self._input = (self._input + data).split(b"\n")
                for line in lines:
                    self._take(json.loads(line))

    def _take(self, command: dict[str, Any]) -> None:
        if "stop" in command:
            for pid, child in self._children.items():
                if child.number == command["stop"]:
                    os.kill(pid, signal.SIGKILL)
            return
        parent, heartbeat = os.getpid(), mmap.mmap(-1, 1)
        pid = os.fork()
        if pid:
            self._children[pid] = ForkedPipeline(command["start"], heartbeat)
            write_message(run=command["start"], pid=pid)
            return
        signal.set_wakeup_fd(-1)
        signal.signal(signal.SIGCHLD, signal.SIG_DFL)
        ctypes.CDLL(None).prctl(_PR_SET_PDEATHSIG, signal.SIGKILL)
        if os.getppid() == parent:
            run = PipelineProcess(command, heartbeat)
            try:
                run.serve()
            except Exception as error:  # noqa: BLE001 - the edge of a process
                run.end(f"GStreamer failed: {type(error).__name__}: {error}")
            run.report_end()
        os._exit(0)  # does not wait for threads that hang

    def _check(self) -> None:
        if time.monotonic() - self._checked_s < CHECK_S:
            return
        self._checked_s = time.monotonic()
        for pid, child in self._children.items():
            if child.is_stalled(pid):
                child.why = "its GStreamer pipeline hung and was ended"
                os.kill(pid, signal.SIGKILL)

    def _reap(self) -> None:
        while self._children:
            pid, status = os.waitpid(-1, os.WNOHANG)
            if not pid:
                return
            child = self._children.pop(pid)
            if os.WIFSIGNALED(status) and os.WTERMSIG(status) != signal.SIGKILL:
                name = signal.Signals(os.WTERMSIG(status)).name
                child.why = f"its GStreamer pipeline crashed ({name})"
            if child.why:
                write_message(run=child.number, why=child.why, kind="")
            write_message(run=child.number)


if __name__ == "__main__":
    # This also reports exceptions in callbacks from GStreamer, which do not end the process.
    sys.excepthook = lambda kind, error, _: write_message(fault=f"{kind.__name__}: {error}")
    ForkServer().work()
