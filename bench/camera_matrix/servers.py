"""Servers that play the films, each over all transports and with all codecs that it offers."""

import socket
import subprocess
import sys
from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack
from itertools import count
from pathlib import Path
from typing import NamedTuple

from bench.camera_matrix.films import Film
from testlib.recorder_harness import wait_until

TRANSPORTS = {
    "TCP": "tcp", "UDP": "udp", "TLS": "tcp", "HTTP tunnel": "http", "WebSocket": "websocket",
}  # fmt: skip
"""The setting `transport` for each column of the table."""
_PAYLOADERS = {
    "H.264": "h264parse ! rtph264pay config-interval=-1",
    "H.265": "h265parse ! rtph265pay config-interval=-1",
    "MJPEG": "rtpjpegpay",
    "MPEG-4": "mpeg4videoparse ! rtpmp4vpay",
    "AAC": "aacparse ! rtpmp4gpay pt=97",
    "LATM": "aacparse ! rtpmp4apay pt=97",
    "Opus": "rtpopuspay pt=97",
    "PCMU": "rtppcmupay",
    "PCMA": "rtppcmapay",
    "G.722": "audioconvert ! avenc_g722 ! rtpg722pay",
    "L16": "rtpL16pay pt=97",
}
_NOBODY = 65534
_ports = count(10_000, 2)
"""The network namespace is new, so all ports are free."""


class Source(NamedTuple):
    """A film as a camera."""

    film: Film
    transport: str
    url: str


class Programs:
    """Starts servers, which are killed when `stack` ends."""

    def __init__(self, stack: ExitStack, folder: Path, certificate: Path) -> None:
        self._stack, self.folder, self.certificate = stack, folder, certificate

    def start(self, *argv: object, port: int = 0, user: int | None = None) -> None:
        """With `port`, wait until the program listens there."""
        log = self._stack.enter_context((self.folder / "servers.log").open("ab"))
        running = subprocess.Popen(
            list(map(str, argv)), stdin=subprocess.DEVNULL, stdout=log, stderr=log, user=user
        )
        self._stack.enter_context(running)
        self._stack.callback(running.kill)
        if port:
            wait_until(lambda: _is_listening(port), 60, f"{argv[0]} listening")

    def ffmpeg(self, film: Film, *output: object) -> None:
        self.start("ffmpeg", "-v", "error", "-re", "-i", film.file, "-c", "copy", *output)


def _is_listening(port: int) -> bool:
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


def simulator(programs: Programs, films: Sequence[Film]) -> Iterator[Source]:
    served = [f"--transport={name}" for name in set(TRANSPORTS.values())]
    for flag in ("--unchanged", "--latm"):
        own = [film for film in films if (film.sound == "LATM") == (flag == "--latm")]
        command = [sys.executable, "-m", "kilocam", "simulate", flag, *(film.file for film in own)]
        plain, encrypted = next(_ports), next(_ports)
        programs.start(*command, "--port", plain, *served, port=plain)
        programs.start(*command, "--port", encrypted, "--tls", port=encrypted)
        for number, film in enumerate(own):
            yield from _rtsp_sources(film, list(TRANSPORTS), plain, encrypted, f"cam/{number}")


def gst_rtsp_server(programs: Programs, films: Sequence[Film]) -> Iterator[Source]:
    # GStreamer cannot read the file with G.722, so it encodes the same sound from that with L16.
    plain_sound = next(film.file for film in films if film.sound == "L16")
    pipelines = [
        f"( filesrc location={plain_sound if film.sound == 'G.722' else film.file} "
        "! matroskademux name=d "
        f"d.video_0 ! queue ! {_PAYLOADERS[film.video]} name=pay0 "
        f"d.audio_0 ! queue ! {_PAYLOADERS[film.sound]} name=pay1 )"
        for film in films
    ]
    command = ["/usr/bin/python3", Path(__file__).with_name("gst_server.py")]
    plain, encrypted = next(_ports), next(_ports)
    programs.start(*command, plain, "", *pipelines, port=plain)
    programs.start(*command, encrypted, programs.certificate, *pipelines, port=encrypted)
    for number, film in enumerate(films):
        yield from _rtsp_sources(film, list(TRANSPORTS)[:4], plain, encrypted, str(number))


def _rtsp_sources(
    film: Film, transports: Sequence[str], plain: int, encrypted: int, path: str
) -> Iterator[Source]:
    for name in transports:
        scheme, port = ("rtsps", encrypted) if name == "TLS" else ("rtsp", plain)
        yield Source(film, name, f"{scheme}://127.0.0.1:{port}/{path}")


def vlc(programs: Programs, films: Sequence[Film]) -> Iterator[Source]:
    """Its RTSP server has UDP only, and no G.722. It refuses to run as root."""
    for film in (each for each in films if each.sound != "G.722"):
        port = next(_ports)
        url = f"rtsp://127.0.0.1:{port}/film"
        output = f"#rtp{{sdp={url}{',mp4a-latm' if film.sound == 'LATM' else ''}}}"
        programs.start("cvlc", "--no-dbus", film.file, "--sout", output, port=port, user=_NOBODY)
        yield Source(film, "UDP", url)


def ffmpeg(programs: Programs, films: Sequence[Film]) -> Iterator[Source]:
    """It has no RTSP server, and sends MPEG-TS instead: by HTTP, by UDP and by HTTPS."""
    pem = programs.certificate
    for film in (each for each in films if each.sound in ("AAC", "Opus")):
        for name, scheme in (("TCP", "http"), ("UDP", "udp"), ("TLS", "https")):
            url = f"{scheme}://127.0.0.1:{next(_ports)}"
            options = {
                "http": ["-listen", 1],
                "udp": ["-pkt_size", 1316],
                "https": ["-listen", 1, "-cert_file", pem, "-key_file", pem],
            }
            programs.ffmpeg(film, "-f", "mpegts", *options[scheme], url)
            yield Source(film, name, url)


def nginx_rtmp(programs: Programs, films: Sequence[Film]) -> Iterator[Source]:
    """RTMP has TCP only, and of these films H.264 with AAC."""
    port, folder = next(_ports), programs.folder
    (folder / "nginx.conf").write_text(
        "load_module /usr/lib/nginx/modules/ngx_rtmp_module.so; daemon off; master_process off; "
        f"pid {folder}/nginx.pid; events {{}} rtmp {{ access_log off; "
        f"server {{ listen 127.0.0.1:{port}; application live {{ live on; }} }} }}"
    )
    programs.start("nginx", "-p", folder, "-c", folder / "nginx.conf", "-e", "stderr", port=port)
    url = f"rtmp://127.0.0.1:{port}/live/film"
    programs.ffmpeg(films[0], "-f", "flv", url)
    yield Source(films[0], "TCP", url)


SERVERS: dict[str, Callable[[Programs, Sequence[Film]], Iterator[Source]]] = {
    "simulator": simulator,
    "gst-rtsp-server": gst_rtsp_server,
    "VLC": vlc,
    "FFmpeg": ffmpeg,
    "nginx-rtmp": nginx_rtmp,
}
