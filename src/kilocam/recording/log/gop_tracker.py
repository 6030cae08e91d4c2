"""Finds the windows of a camera while it is recorded; `read/replay.py` finds them again (P8)."""

from dataclasses import dataclass, replace
from math import log2
from typing import Protocol

from kilocam.core import CameraSession, GopRef, Piece

WINDOW_US = 2_000_000
"""Length of the windows within a GOP."""
MAX_UNKEYED_GOP_US = 10_000_000
"""Length of the windows of video without key frames."""
MAX_GOP_US = 60_000_000
"""A longer GOP counts as video without key frames, because decoding one of its late pictures costs
too much."""
MAX_PLAYED_GOP_US = 900_000_000
"""Footage can be played up to this time after its key frame. Cameras with "smart" codecs send key
frames minutes apart."""
_LATE_PICTURE_US = 500_000
"""If a slow camera's picture comes at least this long after a window's regular start, the window
starts at the picture instead. Live analysis reads only a window's start, and would miss it."""


@dataclass(frozen=True, slots=True, kw_only=True, order=True)
class LogPosition:
    """A position in the log of one recorder."""

    recorder: str
    sequence: int
    """Grows with each record of a recorder, also over restarts; 0 is the beginning."""


class GopSink(Protocol):
    """Receives each window when it begins."""

    def announce(self, ref: GopRef, position: LogPosition) -> None:
        """Take a new window, or an announced one again once its `onset` of activity is known.

        Runs in the event loop and never blocks.
        """


class GopTracker:
    """Finds the windows of one camera. The same pieces always give the same windows."""

    __slots__ = (
        "_begun",
        "_bits",
        "_bytes",
        "_codec",
        "_gop_us",
        "_keyed",
        "_sampled",
        "_session",
        "_start_us",
    )

    def __init__(self) -> None:
        self._session: CameraSession | None = None
        self._begun: GopRef | None = None  # a window whose onset is not known yet
        self._codec = ""
        self._gop_us = self._start_us = 0
        self._keyed = False
        self._forget()

    def feed(self, session: CameraSession, piece: Piece, size: int) -> GopRef | None:
        """Take a piece of `size` bytes; returns a window to announce, if there is one.

        It is the window that begins with this piece, or an earlier one whose onset the piece
        contains.
        """
        # Runs for each piece of each camera. `key_us` identifies a key frame, because an operation
        # on `flags` would cost more than all the rest.
        ref = None
        if (
            piece.key_us
            or session is not self._session
            or piece.wall_us - self._start_us >= WINDOW_US
        ):
            ref = self._begin(session, piece)
        self._bytes += size
        if piece.sampled:
            if piece.complexity > 0:
                self._sampled += piece.sampled
                self._bits += piece.sampled * log2(piece.complexity / piece.sampled)
            if piece.onset and ref is None and self._begun is not None:
                ref, self._begun = replace(self._begun, onset=piece.onset), None
        return ref

    def _begin(self, session: CameraSession, piece: Piece) -> GopRef | None:
        start = self._start_of(session, piece)
        if start is None:
            return None
        self._start_us = start
        ref = self._ref(piece)
        self._begun = ref if piece.key_us and not piece.onset else None
        self._forget()
        return ref

    def _start_of(self, session: CameraSession, piece: Piece) -> int | None:
        if session is not self._session and session != self._session:
            self._open(session)
            self._gop_us = piece.key_us or piece.wall_us
            self._keyed = bool(piece.key_us)
            return self._gop_us
        if piece.key_us:
            self._gop_us, self._keyed = piece.key_us, True
            # A read may end before the bytes that identify a key frame. Then this window exists
            # already.
            return self._gop_us if self._gop_us != self._start_us else None
        since_gop = piece.wall_us - self._gop_us
        if since_gop >= (MAX_GOP_US if self._keyed else MAX_UNKEYED_GOP_US):
            self._gop_us, self._keyed = piece.wall_us, False
            return self._gop_us
        if piece.wall_us - self._start_us >= WINDOW_US:
            late_us = since_gop % WINDOW_US
            is_alone = piece.frames == 1 and late_us >= _LATE_PICTURE_US
            return piece.wall_us if is_alone else piece.wall_us - late_us
        return None

    def _forget(self) -> None:
        self._bytes = self._sampled = 0
        self._bits = 0.0
        """Sum of log2(complexity) over the window's `_sampled` frames, for their geometric mean."""

    def _open(self, session: CameraSession) -> None:
        self._session = session
        tracks = session.tracks
        video = next((track for track in tracks if track.media == "video"), None)
        self._codec = (video or tracks[0]).codec if tracks else ""
        self._forget()

    def _ref(self, piece: Piece) -> GopRef:
        assert self._session is not None
        return GopRef(
            tenant=piece.tenant,
            camera=piece.camera,
            session=piece.session,
            epoch=self._session.epoch,
            start_us=self._start_us,
            gop_us=self._gop_us,
            complexity=2 ** (self._bits / self._sampled) if self._sampled else 0.0,
            bytes_before=self._bytes,
            codec=self._codec,
            durable=False,
            onset=piece.onset if piece.key_us else 0.0,
        )
