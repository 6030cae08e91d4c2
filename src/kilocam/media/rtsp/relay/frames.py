"""Payloads of whole packets, framed as in RFC 2326 section 10.12."""

from collections.abc import Iterator

ChannelMap = tuple[tuple[int, int], ...]
"""Pairs of the relay's channel and the client's channel."""
_FRAME_HEADER = 4


def split_frames(payload: bytes) -> Iterator[tuple[int, bytes]]:
    """Channel and packet of each frame, up to the first damaged one."""
    pos, size = 0, len(payload)
    while pos + _FRAME_HEADER <= size and payload[pos] == 0x24:
        end = pos + _FRAME_HEADER + (payload[pos + 2] << 8 | payload[pos + 3])
        if end > size:
            return
        yield payload[pos + 1], payload[pos + _FRAME_HEADER : end]
        pos = end


def map_channels(payload: bytes, channels: ChannelMap) -> bytes:
    """The frames of a payload on the client's channels, up to the first damaged one."""
    targets, data = dict(channels), memoryview(bytearray(payload))
    parts, start, pos, size = [], 0, 0, len(payload)
    while pos + _FRAME_HEADER <= size and payload[pos] == 0x24:
        end = pos + _FRAME_HEADER + (payload[pos + 2] << 8 | payload[pos + 3])
        if end > size:
            break
        if (target := targets.get(payload[pos + 1])) is None:
            parts.append(data[start:pos])
            start = end
        else:
            data[pos + 1] = target
        pos = end
    return b"".join((*parts, data[start:pos]))
