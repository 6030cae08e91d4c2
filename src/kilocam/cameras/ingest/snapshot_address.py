"""Snapshot addresses: HTTP addresses at which a camera answers with one JPEG picture."""

import re
from dataclasses import dataclass, field
from urllib.parse import quote

from kilocam.cameras.ingest.errors import ConnectFailed
from kilocam.core import GapCause, is_ambiguous_url, redact_camera_url, url_scheme
from kilocam.media.rtsp import CameraUrl, LocalProtocolError, parse_url

DEFAULT_FPS, MIN_FPS, MAX_FPS = 1.0, 0.1, 25.0
_PORTS = {"http": 80, "https": 443}
_FPS = re.compile(r"#fps=([^#@]*)(?=#[^@]*$|$)")
_PICTURE_WORDS = re.compile(r"jpe?g|snap|picture|image|still|photo|capture", re.IGNORECASE)
_STREAM_WORDS = re.compile(r"mjpe?g|m3u8", re.IGNORECASE)


@dataclass(frozen=True, slots=True, kw_only=True)
class SnapshotAddress:
    """The parsed HTTP address from which a camera's JPEG pictures are fetched, and the interval."""

    url: CameraUrl = field(repr=False)
    """Host, login and fingerprint. Scheme and port are the fields below."""
    is_encrypted: bool
    port: int
    shown: str
    """The address without secrets."""
    interval_us: int
    is_certain: bool
    """True if the address has `#fps=`. Otherwise only words in its path, such as "snapshot",
    suggest that it gives single pictures."""

    @property
    def target(self) -> str:
        """Path and query for the request."""
        return quote(self.url.path.partition("#")[0] or "/", safe="%/?:@!$&'()*+,;=[]")

    @property
    def authority(self) -> str:
        """The value of the header `Host`."""
        host = f"[{self.url.host}]" if ":" in self.url.host else self.url.host
        usual = _PORTS["https" if self.is_encrypted else "http"]
        return host if self.port == usual else f"{host}:{self.port}"


def parse_snapshot_address(address: str) -> SnapshotAddress | None:
    """Parse an HTTP address that ends in `#fps=RATE` or looks like a snapshot address; else None.

    Raises:
        ConnectFailed: it has a rate, but is not valid.
    """
    scheme = url_scheme(address)
    if scheme not in _PORTS or is_ambiguous_url(address):
        return None
    rate, plain = _FPS.search(address), _FPS.sub("", address)
    shown = redact_camera_url(plain)
    try:
        url = parse_url("rtsp" + plain[len(scheme) :])  # for its tolerance of passwords (quirk 12)
    except LocalProtocolError:
        if rate is None:
            return None
        text = (
            f"{shown} has no valid host, port or path; write it as http://user:password@host/path"
        )
        raise ConnectFailed(GapCause.NOT_CONNECTED, text) from None
    if rate is None and (_STREAM_WORDS.search(url.path) or not _PICTURE_WORDS.search(url.path)):
        return None
    return SnapshotAddress(
        url=url,
        is_encrypted=scheme == "https",
        port=url.port if url.has_port else _PORTS[scheme],
        shown=shown,
        interval_us=round(1_000_000 / (_fps(rate[1], shown) if rate else DEFAULT_FPS)),
        is_certain=rate is not None,
    )


def _fps(text: str, shown: str) -> float:
    fps = float(text) if re.fullmatch(r"\d{0,3}\.?\d{1,6}", text, re.ASCII) else 0.0
    if not MIN_FPS <= fps <= MAX_FPS:
        raise ConnectFailed(
            GapCause.NOT_CONNECTED,
            f"{shown}: #fps= needs a number of pictures a second from {MIN_FPS:g} to {MAX_FPS:g}, "
            "such as #fps=2",
        )
    return fps
