"""Interleaved frames of a live stream (RFC 2326 section 10.12), and how to find the next one.

Frames and RTSP messages share one connection. Faulty cameras add garbage, extra CRLF and frames on
unknown channels (quirks 14 and 15). A frame found in garbage counts as valid if a valid frame or
message follows it. It also counts if it is short and no better frame starts inside it.
"""

import re
from dataclasses import dataclass, field

from kilocam.media.rtsp.errors import LocalProtocolError

MAX_MESSAGE_HEAD = 4096
MAX_MESSAGE_BODY = 65_536
MAX_FRAME = 65_535
_HEADER = 4
_LIKELY_FRAME = 2048
_LIKELY_CHANNELS = frozenset(range(20))
"""Channels that may occur in the stream although they were not set up (quirk 14)."""
_CHECKED_BYTES = 5
"""Bytes needed to check a frame: `$`, channel, length and the packet's first byte."""

_METHODS = (
    b"RTSP/", b"OPTIONS ", b"GET_PARAMETER ", b"SET_PARAMETER ", b"ANNOUNCE ", b"REDIRECT ",
    b"TEARDOWN ", b"DESCRIBE ", b"PLAY ", b"PAUSE ",
)  # fmt: skip
_LONGEST_METHOD = max(map(len, _METHODS))
_CANDIDATE = re.compile(rb"\$|" + b"|".join(map(re.escape, _METHODS)))
_END_OF_HEAD = re.compile(rb"\n\r?\n")
_LENGTH = re.compile(rb"(?i)\ncontent-length[ \t]*:[ \t]*(\d{1,9})[ \t]*\r?\n")
_BLANK = re.compile(rb"[\r\n]+")
_FEW_BLANK = re.compile(rb"[\r\n]{0,8}")

_MAX_KEPT_BYTES = 64
_BYTES_PER_STEP = 256
"""Searching this number of bytes counts as one step of work, like checking one possible frame."""
_USUAL_DOLLAR_BYTES = 16
"""Number of `$` bytes that a video packet may contain by chance. Each further one counts as a step
of work, because it must be checked as a possible frame."""
UNLIMITED_STEPS = 1 << 62
_NO, _YES, _UNKNOWN = range(3)

Bytes = bytes | bytearray


@dataclass(frozen=True, slots=True)
class Resync:
    """The result of `resync`: the position to continue from, and what was skipped before it."""

    pos: int
    skipped: int = 0
    """Number of bytes of garbage."""
    ignored: int = 0
    """Number of bytes in frames on unknown channels, in invalid packets and in extra CRLF."""
    message: bytes | None = None
    need_more: bool = False
    steps: int = field(default=0, compare=False)
    """The work that the search took, counted in possible frames that it checked."""


def frame(channel: int, packet: bytes) -> bytes:
    """Put the interleaved header (`$`, channel, length) before a packet."""
    if not 0 <= channel < 256 or len(packet) > MAX_FRAME:
        raise LocalProtocolError(
            f"a packet of {len(packet)} bytes on channel {channel} cannot be framed; "
            "channels are 0 to 255, packets at most 65535 bytes"
        )
    return b"$%c%b%b" % (channel, len(packet).to_bytes(2, "big"), packet)


def resync(
    data: Bytes,
    pos: int,
    channels: frozenset[int],
    *,
    max_frame: int = MAX_FRAME,
    max_steps: int = UNLIMITED_STEPS,
) -> Resync:
    """Skip whatever is at `pos` and is not a frame of this session.

    Returns one whole message, or skips foreign frames, CRLF and garbage up to the next frame. The
    running time is limited by the length of `data`. A search gives up in the middle of garbage
    once its `steps` exceed `max_steps`.
    """
    if blank := _BLANK.match(data, pos):
        return Resync(blank.end(), ignored=blank.end() - pos)
    if pos == len(data):
        return Resync(pos, need_more=True)
    if data[pos] == 0x24:
        if found := _foreign_frame(data, pos, channels, max_frame):
            return found
    elif (message := _message_end(data, pos)) > 0:
        return Resync(message, message=bytes(data[pos:message]))
    elif message == 0:
        return Resync(pos, need_more=True)
    return _search(data, pos, channels, max_frame, max_steps)


def garbage_before_last_frame(data: Bytes, channels: frozenset[int]) -> int:
    """Number of bytes before a frame that ends exactly with the stream; 0 without such a frame.

    `resync` waits for what follows a frame in garbage. Nothing follows the last frame of a closed
    connection, so its exact end must confirm it.
    """
    if not data or _is_frame(data, 0, channels, MAX_FRAME) == _YES:
        return 0
    pos = 0
    while (pos := data.find(b"$", pos + 1)) >= 0:
        is_frame = _is_frame(data, pos, channels, MAX_FRAME) == _YES
        if is_frame and pos + _HEADER + _length(data, pos) == len(data):
            return pos
    return 0


def _foreign_frame(
    data: Bytes, pos: int, channels: frozenset[int], max_frame: int
) -> Resync | None:
    """Handle a `$` that starts no frame of this session: a foreign frame, or garbage (None)."""
    if len(data) - pos < _CHECKED_BYTES:
        return Resync(pos, need_more=True)
    if _is_frame(data, pos, channels, max_frame) == _YES:
        return Resync(pos)
    length = _length(data, pos)
    likely = data[pos + 1] in _LIKELY_CHANNELS and data[pos + 4] & 0xC0 == 0x80
    if length > _LIKELY_FRAME and not likely:  # do not wait for its end
        return None
    after = _what_follows(data, pos, channels, max_frame, foreign=True)
    if after == _YES:
        end = pos + _HEADER + length
        return Resync(end, ignored=end - pos)
    return Resync(pos, need_more=True) if after == _UNKNOWN else None


def _search(
    data: Bytes, pos: int, channels: frozenset[int], max_frame: int, max_steps: int
) -> Resync:
    """Skip garbage at `pos` up to the next message or certain frame."""
    size, at, steps = len(data), pos + 1, 0
    if data.startswith(_METHODS, pos):  # the end of its head was searched for in vain
        steps = MAX_MESSAGE_HEAD // _BYTES_PER_STEP

    def skip_to(end: int, *, need_more: bool = False) -> Resync:
        work = steps + (end - pos) // _BYTES_PER_STEP
        return Resync(end, skipped=end - pos, need_more=need_more, steps=work)

    while found := _CANDIDATE.search(data, at):
        at, steps = found.start(), steps + 1
        if data[at] != 0x24 or steps > max_steps:
            return skip_to(at)
        sure = _is_frame(data, at, channels, max_frame)
        if sure == _YES and data[at - 1] not in b"\r\n":
            sure = _is_sure(data, at, channels, max_frame)
            if (length := _length(data, at)) <= _LIKELY_FRAME:
                steps += max(0, data.count(b"$", at, at + length) - _USUAL_DOLLAR_BYTES)
        if sure == _YES:
            return skip_to(at)
        if sure == _UNKNOWN:
            return skip_to(_last_garbage(data, pos, at - 1), need_more=True)
        at += 1
    # The last bytes may be the start of a method name, so the next call checks them again.
    last = min(max(at, size - _LONGEST_METHOD), size - 1)
    return skip_to(_last_garbage(data, pos, last), need_more=True)


def _last_garbage(data: Bytes, first: int, last: int) -> int:
    """The position of the garbage byte from which the next `resync` continues the search.

    It avoids `$`, CR and LF, which the next call would take for the end of the garbage.
    """
    first = max(first, last + 1 - _MAX_KEPT_BYTES)
    while last > first and data[last] in b"$\r\n":
        last -= 1
    return last


def _is_sure(data: Bytes, pos: int, channels: frozenset[int], max_frame: int) -> int:
    """Whether a plausible frame in garbage is a real one.

    It is real if a valid frame or message follows. If garbage follows, a frame of plausible length
    counts as real, unless a frame that starts inside it has a better successor.
    """
    follows = _what_follows(data, pos, channels, max_frame)
    length = _length(data, pos)
    if follows != _NO or length > _LIKELY_FRAME:
        return follows
    end = pos + _HEADER + length
    inner = pos + 1
    while (inner := data.find(b"$", inner, end)) >= 0:
        better = _is_frame(data, inner, channels, max_frame)
        if better == _YES:
            better = _what_follows(data, inner, channels, max_frame)
        if better != _NO:
            return _NO if better == _YES else _UNKNOWN
        inner += 1
    return _YES


def _is_frame(data: Bytes, pos: int, channels: frozenset[int], max_frame: int) -> int:
    """Whether a plausible frame of this session starts at `pos`, as far as the data shows."""
    size = len(data)
    if data[pos] != 0x24 or (size - pos > 1 and data[pos + 1] not in channels):
        return _NO
    if size - pos < _CHECKED_BYTES:
        return _UNKNOWN
    plausible = data[pos + 4] & 0xC0 == 0x80 and 0 < _length(data, pos) <= max_frame
    return _YES if plausible else _NO


def _what_follows(
    data: Bytes, pos: int, channels: frozenset[int], max_frame: int, *, foreign: bool = False
) -> int:
    """Whether a valid frame or message follows the frame at `pos`."""
    length = _length(data, pos)
    if length > max_frame:
        return _NO
    blank = _FEW_BLANK.match(data, pos + _HEADER + length)
    end = blank.end() if blank else len(data)
    if end >= len(data):
        return _UNKNOWN
    if data[end] != 0x24:
        return _begins_message(data, end)
    channel = data[end + 1] if end + 1 < len(data) else -1
    if channel < 0:
        return _UNKNOWN
    if foreign and channel == data[pos + 1]:
        return _YES  # another frame on the same unknown channel
    known = channels if channel in channels else _LIKELY_CHANNELS
    return _is_frame(data, end, known, max_frame)


def _begins_message(data: Bytes, pos: int) -> int:
    head = data[pos : pos + _LONGEST_METHOD]
    if head.startswith(_METHODS):
        return _YES
    return _UNKNOWN if any(method.startswith(head) for method in _METHODS) else _NO


def _message_end(data: Bytes, pos: int) -> int:
    """Position of the message's end; 0 if more data is needed, -1 if there is no message."""
    begins = _begins_message(data, pos)
    if begins != _YES:
        return 0 if begins == _UNKNOWN else -1
    found = _END_OF_HEAD.search(data, pos, pos + MAX_MESSAGE_HEAD)
    if found is None:
        return 0 if len(data) - pos < MAX_MESSAGE_HEAD else -1
    length = _LENGTH.search(data, pos, found.end())
    body = int(length[1]) if length else 0
    if body > MAX_MESSAGE_BODY:
        return -1
    end = found.end() + body
    return end if end <= len(data) else 0


def _length(data: Bytes, pos: int) -> int:
    return data[pos + 2] << 8 | data[pos + 3]


@dataclass(frozen=True, slots=True)
class Frame:
    """A packet and its channel."""

    channel: int
    packet: bytes


@dataclass(frozen=True, slots=True)
class Message:
    """An RTSP message found between frames."""

    data: bytes


@dataclass(frozen=True, slots=True)
class SkippedBytes:
    """Number of skipped bytes of garbage."""

    count: int


class Demultiplexer:
    """Splits the byte stream of a playing session into packets and messages.

    Args:
        channels: the channels that were set up; frames on others are ignored (quirk 14).
        max_frame: maximum length of a packet.
    """

    def __init__(self, channels: frozenset[int], *, max_frame: int = MAX_FRAME) -> None:
        self._channels = channels
        self._max_frame = max_frame
        self._buffer = bytearray()

    def feed(self, data: bytes) -> list[Frame | Message | SkippedBytes]:
        """Return all complete packets and messages; incomplete ones wait for the next call."""
        self._buffer += data
        buffer = self._buffer
        events: list[Frame | Message | SkippedBytes] = []
        pos, size = 0, len(buffer)
        while pos < size:
            sure = _is_frame(buffer, pos, self._channels, self._max_frame)
            if sure == _UNKNOWN:
                break
            if sure == _YES:
                end = pos + _HEADER + _length(buffer, pos)
                if end > size:
                    break
                events.append(Frame(buffer[pos + 1], bytes(buffer[pos + _HEADER : end])))
                pos = end
                continue
            found = resync(buffer, pos, self._channels, max_frame=self._max_frame)
            if found.skipped:
                _count(events, found.skipped)
            if found.message is not None:
                events.append(Message(found.message))
            pos = found.pos
            if found.need_more:
                break
        del buffer[:pos]
        return events


def _count(events: list[Frame | Message | SkippedBytes], skipped: int) -> None:
    if events and isinstance(events[-1], SkippedBytes):
        events[-1] = SkippedBytes(events[-1].count + skipped)
    else:
        events.append(SkippedBytes(skipped))
