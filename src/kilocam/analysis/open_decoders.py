"""Keeps the decoders of cameras open between analyses, so that no frame is decoded twice.

It is only a cache of one worker: without it, decoding begins again at the key frame.
"""

import time
from collections import deque
from collections.abc import Iterator
from itertools import takewhile

from kilocam.analysis.picture_reader import EncodedPicture, SessionReader, StoredPicture
from kilocam.analysis.pictures import Picture, PictureSource, StoredPieces
from kilocam.core import CameraSession, Piece
from kilocam.media.codecs.video_decoder import StreamDecoder

MAX_PIXELS = 25_000_000
"""Limit for the sum of the picture sizes of all open decoders. Each decoder holds several pictures,
so this is some 250 MB."""
_UNUSED_S = 15.0


class OpenDecoders:
    """A `PictureSource` that continues where the last call for the same camera ended.

    With B-frames the newest pictures are held back until the next call.

    Args:
        fallback: decodes footage that begins in another session than it ends in.
    """

    def __init__(self, fallback: PictureSource) -> None:
        self._fallback = fallback
        self._streams: dict[tuple[str, str], _OpenStream] = {}
        """The open decoder of each (tenant, camera), the least recently used one first."""

    def __call__(self, footage: StoredPieces, from_us: int) -> Iterator[Picture]:
        """Yield pictures from `from_us` on, in presentation order."""
        if not footage or _name(footage[0][0]) != _name(footage[-1][0]):
            return self._fallback(footage, from_us)
        session, pieces = footage[0][0], [piece for _, piece in footage]
        stream = self._streams.pop((session.tenant, session.camera), None)
        new = stream.unread(session, pieces, from_us) if stream else None
        if stream is None or new is None:
            stream, new = _OpenStream(session), pieces
        self.close_unused()
        self._streams[session.tenant, session.camera] = stream
        return stream.pictures(new, from_us)

    def close_unused(self) -> None:
        """Close decoders that have not been used lately, and the oldest beyond `MAX_PIXELS`."""
        pixels, oldest_s = (
            sum(e.pixels for e in self._streams.values()),
            time.monotonic() - _UNUSED_S,
        )
        for camera, stream in list(self._streams.items()):
            if pixels <= MAX_PIXELS and stream.used_s > oldest_s:
                return
            pixels -= self._streams.pop(camera).pixels


class _OpenStream:
    """An open decoder for one camera session, and how far it has read and decoded."""

    def __init__(self, session: CameraSession) -> None:
        self._name = _name(session)
        self._reader = SessionReader(session)
        self._decoder = StreamDecoder(deblocking=False)
        self._last_piece: Piece | None = None
        self._encoded: deque[EncodedPicture] = deque()
        self._decoded: deque[StoredPicture] = deque()
        """Decoded pictures. The first is the one yielded last, kept because the caller may need it
        again."""
        self._dropped_us = 0
        """Pictures up to this time have been discarded, and cannot be yielded again."""
        self.pixels = 0
        self.used_s = 0.0

    def unread(
        self, session: CameraSession, pieces: list[Piece], from_us: int
    ) -> list[Piece] | None:
        """The given pieces that are new to this decoder; None if it cannot continue with them."""
        if _name(session) != self._name or from_us <= self._dropped_us:
            return None
        new = list(takewhile(lambda piece: piece != self._last_piece, reversed(pieces)))
        return new[::-1] if len(new) < len(pieces) else None

    def pictures(self, pieces: list[Piece], from_us: int) -> Iterator[StoredPicture]:
        self.used_s = time.monotonic()
        for piece in pieces:
            self._encoded += self._reader.read(piece)
            self._last_piece = piece
        self._skip_to_key_frame(from_us)
        return self._decode(from_us)

    def _skip_to_key_frame(self, from_us: int) -> None:
        """Drop the undecoded frames before the key frame that `from_us` is decoded from."""
        skipped, latest_us = 0, 0
        for number, (sample, _) in enumerate(self._encoded):
            if sample.key and number:
                skipped, self._dropped_us = number, max(self._dropped_us, latest_us)
            if sample.pts >= from_us:
                break
            latest_us = max(latest_us, sample.pts)
        for _ in range(skipped):
            self._encoded.popleft()
        if skipped:
            self._decoder.reset()

    def _decode(self, from_us: int) -> Iterator[StoredPicture]:
        while self._decode_next():
            picture = self._decoded[0]
            if picture.at_us >= from_us:
                yield picture
            if not self._decode_next(ahead=1):
                return
            self._dropped_us = max(self._dropped_us, self._decoded.popleft().at_us)

    def _decode_next(self, ahead: int = 0) -> bool:
        while len(self._decoded) <= ahead and self._encoded:
            for decoded in self._decoder.decode(*self._encoded.popleft()):
                self._decoded.append(picture := StoredPicture(decoded.pts, decoded))
                self.pixels = picture.width * picture.height
        return len(self._decoded) > ahead


def _name(session: CameraSession) -> tuple[int, int]:
    return session.epoch, session.session
