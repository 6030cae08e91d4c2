"""Divides a piece at its key frame, where the recorder changes or late footage (P13) has a seam.

The stored record stays as it is. The counts of packets and frames remain those of the whole piece.
"""

from enum import Enum, auto

from kilocam.core import CameraSession, Piece, PieceFlag
from kilocam.recording.log.format import (
    HeaderTemplate,
    pack_piece,
    payload_matches,
    piece_of,
    session_of,
    unpack_header,
)
from kilocam.recording.log.index import IndexEntry


class PiecePart(Enum):
    """The part of a piece that readers get."""

    BEFORE_KEY = auto()
    FROM_KEY = auto()


def entry_part(entry: IndexEntry, part: PiecePart) -> IndexEntry:
    """The entry for one part. Its start stays, as the object store checks a record by it."""
    if part is PiecePart.FROM_KEY:
        return entry
    duration_us = max(0, entry.key_us - entry.wall_us)
    return entry._replace(
        duration_us=duration_us, key_us=0, flags=entry.flags & ~int(PieceFlag.KEY)
    )


def piece_part(session: CameraSession, piece: Piece, part: PiecePart | None) -> Piece:
    """One part of a piece; all of it with None."""
    if part is None or piece.key_offset < 0:
        return piece
    if part is PiecePart.BEFORE_KEY:
        return piece._replace(
            duration_us=max(0, piece.key_us - piece.wall_us),
            key_offset=-1,
            key_us=0,
            flags=piece.flags & ~PieceFlag.KEY | PieceFlag.CUT,
            payload=piece.payload[: piece.key_offset],
        )
    rate = next((track.clock_rate for track in session.tracks if track.media == "video"), 0)
    cut = from_key_frame(piece, rate)
    return cut._replace(flags=cut.flags | PieceFlag.CUT) if piece.key_offset else cut


def from_key_frame(piece: Piece, clock_rate: int) -> Piece:
    """A piece without the packets before its key frame."""
    skipped_us = piece.key_us - piece.wall_us
    return piece._replace(
        wall_us=piece.key_us,
        duration_us=max(1, piece.duration_us - skipped_us),
        media_ts=piece.media_ts + round(skipped_us * clock_rate / 1_000_000),
        key_offset=0,
        payload=piece.payload[max(0, piece.key_offset) :],
    )


def record_part(session_record: bytes, record: bytes, part: PiecePart | None) -> bytes:
    """The same for records in plain. A damaged one stays: a new hash would hide the damage."""
    if part is None:
        return record
    header = unpack_header(record)
    payload = record[header.header_length :]
    if not payload_matches(header, payload):
        return record
    session = session_of(session_record[unpack_header(session_record).header_length :])
    piece = piece_part(session, piece_of(header, payload), part)
    template = HeaderTemplate(header.key, header.epoch, header.session)
    return pack_piece(template, header.sequence, piece) + piece.payload
