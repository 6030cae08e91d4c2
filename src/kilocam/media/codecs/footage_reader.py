"""Read access units from stored pieces, for playback, export, live view and analysis.

This package may not import `kilocam.media.rtsp`, so callers pass in an `rtsp.AccessUnitReader`.
"""

from collections import deque
from collections.abc import Iterable, Iterator, Sequence
from typing import Protocol

from kilocam.core import Piece, PieceFlag

_NO_TIMESTAMP = -1
_RECENT_PIECES = 4
"""A picture may have begun a few pieces ago."""
_STILL = int(PieceFlag.STILL)
_BREAK = int(PieceFlag.DISCONTINUITY | PieceFlag.CUT)
"""Packets that retention has removed are no loss: the piece after them begins with a key frame."""


class PacketReader[UnitT](Protocol):
    """Converts packets to access units; see `rtsp.AccessUnitReader`."""

    def read(
        self, payload: bytes, media_ts: int | None = None, *, discontinuity: bool = False
    ) -> Iterator[UnitT]:
        """The access units that a payload completes."""

    def flush(self) -> Sequence[UnitT]:
        """The unfinished access units."""


class FootageReader[Unit]:
    """Reads the pieces of one session in order, and relates their timestamps to wall time.

    Args:
        packets: converts the packets; the session's reference track must be among its tracks.
        clock_rate: clock rate of the reference track.
        from_key: begin with the first piece's key frame instead of its first packet.
    """

    def __init__(
        self, packets: PacketReader[Unit], clock_rate: int, *, from_key: bool = False
    ) -> None:
        self._packets = packets
        self._clock_rate = clock_rate
        self._from_key = from_key
        self._follows_still = False
        self._recent: deque[Piece] = deque(maxlen=_RECENT_PIECES)

    def read(self, piece: Piece) -> Iterator[Unit]:
        """The access units that this piece completes. Stop early to leave the rest unread."""
        payload, media_ts = piece.payload, piece.media_ts
        is_first, flags = not self._recent, int(piece.flags)
        if self._follows_still and not piece.key_us:
            return iter(())  # retention has removed the pictures that these depend on
        self._follows_still = bool(flags & _STILL)
        if is_first and self._from_key and piece.key_offset > 0:
            payload = payload[piece.key_offset :]
            media_ts = timestamp_at(piece, piece.key_us, self._clock_rate)
        self._recent.append(piece)
        is_break = not is_first and bool(flags & _BREAK)
        return self._packets.read(payload, media_ts, discontinuity=is_break)

    def read_all(self, pieces: Iterable[Piece]) -> Iterator[Unit]:
        """The access units of pieces, unfinished ones included."""
        for piece in pieces:
            yield from self.read(piece)
        yield from self.flush()

    def flush(self) -> Sequence[Unit]:
        """The unfinished access units."""
        return self._packets.flush()

    def wall_us(self, ts: int) -> int:
        """Wall time of a picture, by the newest piece that begins at or before its timestamp."""
        piece = self._recent[0]
        for later in self._recent:
            # A session may begin with pieces that have only sound, and so no timestamp.
            if later.media_ts <= ts or piece.media_ts == _NO_TIMESTAMP:
                piece = later
        return piece.wall_us + (ts - piece.media_ts) * 1_000_000 // self._clock_rate


def timestamp_at(piece: Piece, wall_us: int, clock_rate: int) -> int:
    """The extended timestamp of a moment within a piece; exact for its start and key frame."""
    return piece.media_ts + round((wall_us - piece.wall_us) * clock_rate / 1_000_000)
