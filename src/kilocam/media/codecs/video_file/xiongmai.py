"""Reads the `.h264` files of Xiongmai's recorders and cameras (XMEye); FFmpeg cannot.

Each frame has a header with its length. Key frames add the codec, the frame rate and the local time
in whole seconds. Date and sound are coded as in DAV, so FFmpeg learns the formats from a short DAV.
"""

import struct
from collections.abc import Iterator
from contextlib import suppress
from datetime import UTC, datetime
from typing import NamedTuple

from kilocam.media.codecs.video_file.nameless_file import NamelessFile

_KEY, _PICTURE, _SOUND = 0xFC, 0xFD, 0xFA
_HEADERS = {
    _KEY: struct.Struct("<4x4sII"),
    _PICTURE: struct.Struct("<4x0sI"),
    _SOUND: struct.Struct("<4x2sH"),
    0xF9: struct.Struct("<4x2sH"),  # notes of the device
    0xFE: struct.Struct("<4x4sII"),  # a JPEG
}
"""By the byte after `00 00 01`: the format, perhaps the date, and the length."""
_DAV_CODECS = {1: 0x01, 2: 0x08, 3: 0x0C}
"""MPEG-4, H.264 and H.265."""
_SAMPLE_RATES = {1: 4000, 3: 11_025, 4: 16_000}
_MAX_FRAME_BYTES = 8_000_000
_PROBED_FRAMES, _PROBED_BYTES = 100, 16 << 20
_MAX_LAG_S, _MAX_SOUND_LAG_S = 2.0, 0.5


class XiongmaiFrame(NamedTuple):
    """A picture or some sound; `time_s` counts from the first key frame."""

    is_sound: bool
    is_key: bool
    time_s: float
    data: bytes


class _Block(NamedTuple):
    kind: int
    format: bytes
    date: int
    data: bytes


def is_xiongmai(file: NamelessFile) -> bool:
    """In H.264 and H.265 no unit begins with these bytes."""
    return _kind(file.peek(0, 4)) in _HEADERS


class XiongmaiFile:
    """The frames from the first key frame on."""

    def __init__(self, file: NamelessFile) -> None:
        self._file = file
        self.is_truncated = False
        self.date = ""
        """The device's local time at the first key frame, without a zone."""

    def beginning_as_dav(self) -> bytes:
        """The first frames, from which FFmpeg finds codecs and sizes."""
        made, video = bytearray(), b""
        for number, block in enumerate(self._blocks()):
            if block.kind == _KEY:
                codec = _DAV_CODECS.get(block.format[0] & 0x0F, 0)
                video = bytes((0x81, 0, codec, _frame_rate(block)))
            kind, extension = 0xFD if block.kind == _KEY else 0xFC, video
            if block.kind == _SOUND:
                kind, extension = 0xF0, b"\x83\x01" + block.format
            size = 32 + len(extension) + len(block.data)
            made += b"DHAV" + struct.pack("<4IHBx", kind, number, size, 0, 0, len(extension))
            made += extension + block.data + b"dhav" + struct.pack("<I", size)
            if number >= _PROBED_FRAMES or len(made) > _PROBED_BYTES:
                break
        return bytes(made)

    def frames(self) -> Iterator[XiongmaiFrame]:
        """Pictures are counted at their rate, and catch up with the date after a pause."""
        first, step_s, picture_s, sound_s = None, 0.0, 0.0, 0.0
        for block in self._blocks():
            if block.kind == _SOUND:
                sound_s = sound_s if abs(sound_s - picture_s) < _MAX_SOUND_LAG_S else picture_s
                yield XiongmaiFrame(is_sound=True, is_key=True, time_s=sound_s, data=block.data)
                sound_s += len(block.data) / _SAMPLE_RATES.get(block.format[1], 8000)
                continue
            if is_key := block.kind == _KEY:
                date = _read_date(block.date)
                if not step_s and (first := date):
                    self.date = f"{first:%Y-%m-%d %H:%M:%S}"
                dated_s = (date - first).total_seconds() if date and first else 0
                picture_s = dated_s if dated_s - picture_s >= _MAX_LAG_S else picture_s
                step_s = 1 / _frame_rate(block)
            yield XiongmaiFrame(is_sound=False, is_key=is_key, time_s=picture_s, data=block.data)
            picture_s += step_s

    def _blocks(self) -> Iterator[_Block]:
        peek, position, has_key = self._file.peek, 0, False
        self.is_truncated = False
        while head := peek(position, 16):
            header = _HEADERS.get(kind := _kind(head))
            if header is None or len(head) < header.size:
                self.is_truncated = any(head)  # some devices fill a file with zeros
                return
            format_, *date, size = header.unpack_from(head)
            data = peek(position + header.size, min(size, _MAX_FRAME_BYTES))
            if len(data) < size:
                self.is_truncated = True
                return
            position += header.size + size
            has_key = has_key or (kind == _KEY and size > 0)
            if has_key and data and kind in (_KEY, _PICTURE, _SOUND):
                yield _Block(kind, format_, sum(date), data)


def _kind(head: bytes) -> int:
    return head[3] if len(head) > 3 and head.startswith(b"\0\0\1") else 0


def _frame_rate(key: _Block) -> int:
    return key.format[1] & 0x1F or 25


def _read_date(bits: int) -> datetime | None:
    day = 2000 + (bits >> 26), bits >> 22 & 15, bits >> 17 & 31
    with suppress(ValueError):
        return datetime(*day, bits >> 12 & 31, bits >> 6 & 63, bits & 63, tzinfo=UTC)
    return None
