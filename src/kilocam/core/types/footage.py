"""Types for footage and detections that several packages use; times are microseconds since 1970."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from enum import IntFlag, StrEnum
from typing import NamedTuple

from kilocam.core.ids import CameraKey

DEVICE_TAG = "device"
"""Among the tags of a file, if its maker may have written local time into the field for UTC."""
FILE_SOURCE = "file"
"""The `source` of a session that was imported."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Track:
    """A video or audio track of a session, as its SDP describes it.

    `codec` is the lower-case RTP encoding name (`h264`, `mpeg4-generic`, `pcmu`, ...),
    `rtp_channel` the interleaved channel its RTP packets carry in stored payloads (RFC 2326
    section 10.12); RTCP is on `rtcp_channel`.
    """

    index: int
    media: str
    codec: str
    payload_type: int
    clock_rate: int
    channels: int
    rtp_channel: int
    rtcp_channel: int
    fmtp: str


@dataclass(frozen=True, slots=True, kw_only=True)
class CameraSession:
    """One connection to a camera, from PLAY until it ends.

    `session` is unique within the camera and grows with time.
    """

    tenant: str
    camera: str
    session: int
    epoch: int
    started_us: int
    source: str
    """The camera's URL without credentials."""
    sdp: bytes
    tracks: tuple[Track, ...]
    quirks: tuple[str, ...] = ()
    rotation: int = 0
    """Degrees by which the pictures are turned clockwise to stand upright: the camera's option at
    that time, or what an imported file states."""

    @property
    def camera_rotation(self) -> int | None:
        """The rotation that the camera had; None for an imported file."""
        return None if self.source == FILE_SOURCE else self.rotation


class PieceFlag(IntFlag):
    """Properties of a piece that are known without reading its payload."""

    NONE = 0
    KEY = 1
    """A key frame's first packet lies at `key_offset`."""
    DISCONTINUITY = 2
    """Media time does not continue from the previous piece."""
    LOST = 4
    """Packets are missing before or in the piece, by their RTP sequence numbers."""
    DAMAGED = 8
    """Bytes were skipped to find the next packet (resynchronisation)."""
    STILL = 16
    """Retention left only a key frame, or no packet: one picture stands for the whole duration."""
    CUT = 32
    """Retention removed packets; the others are as they arrived."""
    MUTED = 64
    """A still of a camera that sent sound. Players get silence, as they stop if a track ends."""


MAX_PAUSE_US = 30_000_000
"""The longest time between two pictures of a slow camera that counts as footage."""


class Piece(NamedTuple):
    """Bytes of one camera accepted in one read: whole packets, at most 0.5 s.

    `payload` is framed as in RFC 2326 section 10.12. The reference track is the video, else the
    first track. Its first packet in `payload` has the extended RTP timestamp `media_ts`, which
    never wraps, and was recorded at `wall_us`. A piece without such a packet repeats both values of
    the previous piece. One without any packet lasts until a slow camera's next picture.

    `complexity` is measured on `sampled` frames between key frames. It is the geometric mean of
    size x 2^(QP/6), times the number of those frames.

    It is a tuple because 2000 are created each second, and a frozen dataclass takes three times as
    long.
    """

    tenant: str
    camera: str
    session: int
    wall_us: int
    duration_us: int
    media_ts: int
    key_offset: int
    """Byte offset in `payload` of the first key frame's first packet; -1 without a key frame."""
    key_us: int
    """Wall time of that key frame; 0 without a key frame."""
    flags: PieceFlag
    packets: int
    frames: int
    complexity: float
    sampled: int
    payload: bytes
    onset: float = 0.0
    """Complexity of the first frame after a key frame; 0 without one, and in stored footage."""


class GapCause(StrEnum):
    """Why footage is missing; users see these values."""

    NOT_CONNECTED = "not_connected"
    REFUSED = "refused"
    TIMED_OUT = "timed_out"
    UNAUTHORIZED = "unauthorized"
    NOT_FOUND = "not_found"
    PROTOCOL = "protocol_error"
    ENDED = "ended_by_camera"
    SILENT = "silent"
    STALLED = "stalled"
    RECORDER_STOPPED = "recorder_stopped"
    RECORDER_DIED = "recorder_died"
    RECORDER_FROZEN = "recorder_frozen"
    DISK_FULL = "disk_full"
    DISK_FAILED = "disk_failed"
    DISK_SLOW = "disk_slow"
    DAMAGED = "damaged"
    REMOVED = "camera_removed"
    AT_SITE = "at_site"
    """The camera's site has the footage, and it can be fetched from there."""
    AWAY = "away"
    """The footage exists, but its machine or the object store cannot be reached now."""
    EXPIRED = "expired"
    """It was recorded, and deleted by its retention rule, which keeps events for longer."""
    ERASED = "erased"
    """An administrator has erased it."""
    UNKNOWN = "unknown"


@dataclass(frozen=True, slots=True, kw_only=True, order=True)
class Span:
    """A time range with footage: [start_us, end_us)."""

    start_us: int
    end_us: int
    key_frames_only: bool = False
    """In the coverage of a camera: retention has left only key frames of this range."""


NO_KEY_FRAMES = "the camera sends no key frames"
"""Stored gaps are recognised by this start of their detail, so it must not change."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Gap:
    """A time range without footage, and its cause: [start_us, end_us)."""

    start_us: int
    end_us: int
    cause: GapCause
    detail: str = ""

    @property
    def lacks_key_frames(self) -> bool:
        """Whether its recorder may have stored pictures in it, of which none can be decoded."""
        return self.cause is GapCause.PROTOCOL and self.detail.startswith(NO_KEY_FRAMES)


@dataclass(frozen=True, slots=True, kw_only=True)
class GopRef:
    """Message on the queue: a window of footage has begun.

    It is published when the window's key frame is stored; the rest of its bytes may follow later. A
    GOP over 2 s has several windows with the same `gop_us`, one every 2 s. The queue carries no
    media: analysis reads the footage of the camera from `start_us` on.

    `complexity` is the geometric mean of the frames' complexity in the previous window, 0 if it is
    unknown. `onset` is the complexity of the first frame after this window's key frame. If that
    frame arrives later than the key frame, the window is published a second time with it.
    """

    tenant: str
    camera: str
    session: int
    epoch: int
    start_us: int
    gop_us: int
    complexity: float
    bytes_before: int
    """Stored bytes in the window before this one."""
    codec: str
    durable: bool
    onset: float = 0.0
    """0 if it is unknown."""


@dataclass(frozen=True, slots=True, kw_only=True)
class GopRefs:
    """Windows of one tenant and partition that began at about the same time, in order of time."""

    refs: tuple[GopRef, ...]


class StreamPosition(NamedTuple):
    """A position in a stream of the queue; `epoch` changes when the stream is created again.

    A tuple, because the windows of each message are counted by position.
    """

    epoch: int
    sequence: int

    def __str__(self) -> str:
        return f"{self.epoch}-{self.sequence}"

    @classmethod
    def parse(cls, text: str) -> StreamPosition:
        """Parse the result of `str(position)`.

        Raises:
            ValueError: the text is not a position.
        """
        epoch, sequence = text.split("-")
        return cls(int(epoch), int(sequence))


@dataclass(frozen=True, slots=True, kw_only=True, order=True)
class Window:
    """The unit of analysis: at most 2 s of one GOP of one camera.

    Results are stored by window, so analysing a window twice does no harm.
    """

    tenant: str
    camera: str
    start_us: int
    end_us: int

    @property
    def key(self) -> CameraKey:
        """The camera."""
        return CameraKey(self.tenant, self.camera)


@dataclass(frozen=True, slots=True, kw_only=True)
class Detection:
    """One object in one picture; `box` is x, y, width, height as fractions from the top left."""

    label: str
    score: float
    box: tuple[float, float, float, float]
    at_us: int
    colours: Mapping[str, float] = field(default_factory=dict)
    """The share of each colour in the object's picture; empty if it is unknown."""
    track: int = 0
    appearance: bytes = b""
    """What the object looks like, for the tracker; empty if it is unknown."""
    quality: float = 0.0
    """See `TimedBox.quality`."""
    is_guess: bool = False
    """The detector saw a thing that looks alike, but cannot travel. So only travel proves it."""


NOT_STORED = "footage is in memory only"
"""The beginning of a connected camera's `reason` while its disk takes no footage."""
