"""Packs and unpacks single records (docs/reference/log-format.md).

`index.py` has the payloads of index and footer.
"""

import base64
import json
import struct
import zlib
from enum import IntEnum
from functools import lru_cache
from typing import NamedTuple

from blake3 import blake3

from kilocam.core import CameraKey, CameraSession, Gap, GapCause, Piece, PieceFlag, Track
from kilocam.recording.log.errors import FormatError
from kilocam.recording.log.file_names import FileName

MAGIC = b"\xc5KCW"
VERSION = 1
CUT_OFF = "the record is incomplete"
NOT_ENCRYPTED = bytes(20)
"""The key id and nonce fields in the header of an unencrypted record: all zeros."""

_FIXED = struct.Struct("<4sBBHIIQQQqQqqiIIIdQ12s32sBBH")
_PACK = struct.Struct("<8sIIQ16sqQqqiIIId20s32s")
_START = struct.Struct("<4sBBH")
_ORIGIN = struct.Struct("<QQ")
_SEQUENCE, _SEQUENCE_AT = struct.Struct("<Q"), 16
_CRC = struct.Struct("<I")
HEADER_MIN = _FIXED.size + _CRC.size
HEADER_MAX = HEADER_MIN + 2 * 255


class RecordKind(IntEnum):
    """The kind of a record. Readers skip kinds that they do not know."""

    FILE = 0
    PIECE = 1
    SESSION = 2
    GAP = 3
    MARK = 4
    INDEX = 5
    FOOTER = 6
    END = 7
    """Only in answers of the footage server: the answer is complete."""


_PIECE = int(RecordKind.PIECE)
"""`RecordKind.PIECE` as a plain integer, because enum members are slow to access and to hash."""


class RecordHeader(NamedTuple):
    """The header of a stored record. A tuple, because a scan creates 20,000 for each file."""

    magic: bytes
    version: int
    kind: int
    header_length: int
    payload_length: int
    flags: int
    sequence: int
    epoch: int
    session: int
    wall_us: int
    duration_us: int
    media_ts: int
    key_us: int
    key_offset: int
    packets: int
    frames: int
    sampled: int
    complexity: float
    key_id: int
    nonce: bytes
    leaf: bytes
    tenant_length: int
    camera_length: int
    reserved: int
    tenant: str
    camera: str

    @property
    def length(self) -> int:
        """Size of the whole record."""
        return self.header_length + self.payload_length

    @property
    def key(self) -> CameraKey:
        """The camera of this record; empty names for records about the file."""
        return CameraKey(self.tenant, self.camera)


class HeaderTemplate:
    """The header parts that all records of a session share, packed once."""

    __slots__ = ("origin", "start", "tail")

    def __init__(self, key: CameraKey | None, epoch: int, session: int) -> None:
        tenant = key.tenant.encode() if key else b""
        camera = key.camera.encode() if key else b""
        self.tail = struct.pack("<BBH", len(tenant), len(camera), 0) + tenant + camera
        self.origin = _ORIGIN.pack(epoch, session)
        length = _PACK.size + len(self.tail) + _CRC.size
        self.start = {int(kind): _START.pack(MAGIC, VERSION, kind, length) for kind in RecordKind}


def pack_piece(template: HeaderTemplate, sequence: int, piece: Piece) -> bytes:
    """Pack the header of a piece; the unchanged payload follows it."""
    # Unpacked at once: this runs for each piece, and access by name is slow.
    (
        _,
        _,
        _,
        wall_us,
        duration_us,
        media_ts,
        key_offset,
        key_us,
        flags,
        packets,
        frames,
        complexity,
        sampled,
        payload,
        _,
    ) = piece
    return _sealed(
        _PACK.pack(
            template.start[_PIECE],
            len(payload),
            flags,
            sequence,
            template.origin,
            wall_us,
            duration_us,
            media_ts,
            key_us,
            key_offset,
            packets,
            frames,
            sampled,
            complexity,
            NOT_ENCRYPTED,
            blake3(payload).digest(),
        )
        + template.tail
    )


def pack_record(
    template: HeaderTemplate,
    kind: RecordKind,
    sequence: int,
    payload: bytes,
    *,
    wall_us: int = 0,
    duration_us: int = 0,
) -> bytes:
    """Pack the header of any record except a piece."""
    leaf = blake3(payload).digest()
    fields = (0, 0, -1, 0, 0, 0, 0.0, NOT_ENCRYPTED, leaf)
    start = template.start[kind]
    packed = _PACK.pack(
        start, len(payload), 0, sequence, template.origin, wall_us, duration_us, *fields
    )
    return _sealed(packed + template.tail)


def pack_gap(template: HeaderTemplate, sequence: int, gap: Gap) -> tuple[bytes, bytes]:
    """Header and payload of a gap's record."""
    payload = gap_payload(gap)
    at = {"wall_us": gap.start_us, "duration_us": gap.end_us - gap.start_us}
    return pack_record(template, RecordKind.GAP, sequence, payload, **at), payload


def _sealed(header: bytes) -> bytes:
    return header + _CRC.pack(zlib.crc32(header))


def unpack_header(data: bytes) -> RecordHeader:
    """Unpack and check the header at the start of `data` (I2).

    Raises:
        FormatError: the header is incomplete or was changed.
    """
    if len(data) < HEADER_MIN:
        raise FormatError(CUT_OFF)
    fields = _FIXED.unpack_from(data)
    magic, version, _, header_length = fields[:4]
    if magic != MAGIC:
        raise FormatError("no record starts here")
    if version != VERSION:
        raise FormatError(f"the record has format version {version}; this reader knows {VERSION}")
    tenant_length, camera_length = fields[21], fields[22]
    if header_length != HEADER_MIN + tenant_length + camera_length:
        raise FormatError("the header's length is wrong")
    if len(data) < header_length:
        raise FormatError(CUT_OFF)
    end = header_length - _CRC.size
    if zlib.crc32(data[:end]) != _CRC.unpack_from(data, end)[0]:
        raise FormatError("the header's checksum is wrong")
    middle = _FIXED.size + tenant_length
    tenant = str(data[_FIXED.size : middle], "ascii", "replace")
    camera = str(data[middle:end], "ascii", "replace")
    return RecordHeader._make((*fields, tenant, camera))


def payload_matches(header: RecordHeader, payload: bytes | memoryview) -> bool:
    """Whether `payload` matches the hash in the header (I3)."""
    return len(payload) == header.payload_length and blake3(payload).digest() == header.leaf


def checked_piece(header: RecordHeader, payload: bytes) -> Piece:
    """Make the piece of a record; with a changed payload it has the flags DAMAGED and LOST."""
    piece = piece_of(header, payload)
    if payload_matches(header, payload):
        return piece
    return piece._replace(flags=piece.flags | PieceFlag.DAMAGED | PieceFlag.LOST)


def piece_of(header: RecordHeader, payload: bytes) -> Piece:
    """Make the piece of a record without checking the payload."""
    return Piece(
        tenant=header.tenant,
        camera=header.camera,
        session=header.session,
        wall_us=header.wall_us,
        duration_us=header.duration_us,
        media_ts=header.media_ts,
        key_offset=header.key_offset,
        key_us=header.key_us,
        flags=PieceFlag(header.flags),
        packets=header.packets,
        frames=header.frames,
        complexity=header.complexity,
        sampled=header.sampled,
        payload=payload,
    )


def file_payload(name: FileName, epoch: int, last_moments: dict[str, int]) -> bytes:
    """The payload of a file's first record: its origin, and where each camera's footage ended."""
    return json.dumps(
        {
            "created_us": name.created_us,
            "recorder": name.recorder,
            "keep_s": name.keep_s,
            "epoch": epoch,
            "last": last_moments,
        }
    ).encode()


def session_payload(session: CameraSession) -> bytes:
    """A session as JSON. The SDP is base64, since cameras send arbitrary bytes."""
    return json.dumps(
        {
            "tenant": session.tenant,
            "camera": session.camera,
            "session": session.session,
            "epoch": session.epoch,
            "started_us": session.started_us,
            "source": session.source,
            "sdp": base64.b64encode(session.sdp).decode(),
            "tracks": [
                {name: getattr(track, name) for name in Track.__slots__} for track in session.tracks
            ],
            "quirks": session.quirks,
        }
        | ({"rotation": session.rotation} if session.rotation else {})
    ).encode()


@lru_cache(maxsize=2048)  # reading a camera's footage begins with its session
def session_of(payload: bytes) -> CameraSession:
    """Read the payload of a session record.

    Raises:
        FormatError: the payload is not a session.
    """
    try:
        values = json.loads(payload)
        tracks = tuple(
            Track(**{name: track[name] for name in Track.__slots__}) for track in values["tracks"]
        )
        return CameraSession(
            tenant=values["tenant"],
            camera=values["camera"],
            session=values["session"],
            epoch=values["epoch"],
            started_us=values["started_us"],
            source=values["source"],
            sdp=base64.b64decode(values["sdp"]),
            tracks=tracks,
            quirks=tuple(values["quirks"]),
            rotation=int(values.get("rotation", 0)) // 90 % 4 * 90,
        )
    except (ValueError, KeyError, TypeError) as error:
        raise FormatError(f"the session record cannot be read: {error!r}") from None


def gap_payload(gap: Gap) -> bytes:
    """A gap as JSON."""
    return json.dumps(
        {
            "start_us": gap.start_us,
            "end_us": gap.end_us,
            "cause": gap.cause.value,
            "detail": gap.detail,
        }
    ).encode()


def gap_of(payload: bytes) -> Gap:
    """Read the payload of a gap record. An unknown cause becomes UNKNOWN; the detail names it."""
    try:
        values = json.loads(payload)
        cause, detail = values["cause"], values["detail"]
        if cause not in set(GapCause):
            cause, detail = GapCause.UNKNOWN, f"{cause}: {detail}"
        return Gap(
            start_us=values["start_us"],
            end_us=values["end_us"],
            cause=GapCause(cause),
            detail=detail,
        )
    except (ValueError, KeyError, TypeError) as error:
        raise FormatError(f"the gap record cannot be read: {error!r}") from None


class PackedSession:
    """A session with its payload and header parts, packed once."""

    __slots__ = ("header_template", "payload", "session", "session_header")

    def __init__(self, session: CameraSession) -> None:
        key = CameraKey(session.tenant, session.camera)
        self.session = session
        self.header_template = HeaderTemplate(key, session.epoch, session.session)
        self.payload = session_payload(session)
        self.session_header = pack_record(
            self.header_template, RecordKind.SESSION, 0, self.payload, wall_us=session.started_us
        )

    def header(self, sequence: int) -> bytes:
        """The header of the session's record; `payload` follows it."""
        header = self.session_header
        before, after = header[:_SEQUENCE_AT], header[_SEQUENCE_AT + 8 : -_CRC.size]
        return _sealed(before + _SEQUENCE.pack(sequence) + after)
