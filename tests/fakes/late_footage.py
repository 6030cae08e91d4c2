"""Pieces with one byte for each picture, so that a test sees which pictures a reader gets."""

from collections.abc import Iterable
from pathlib import Path

from testlib.clock import FakeClock
from tests.fakes.pieces import GATE, START_US, piece, session

from kilocam.core import CameraSession, Gap, GapCause, Piece, PieceFlag
from kilocam.recording.log import Archive, LateFootageWriter, LogOptions, LogWriter
from kilocam.recording.types.late_footage import LATE_EPOCH

PICTURE_US = 100_000
GOP = 10
KEEP_US = 86_400_000_000


def at(picture: int) -> int:
    return START_US + picture * PICTURE_US


def numbered_pieces(number: int, pictures: range, size: int = 4) -> list[Piece]:
    pieces = []
    for first in pictures[::size]:
        own = range(first, min(first + size, pictures.stop))
        made = piece(
            session=number, wall_us=at(first), duration_us=len(own) * PICTURE_US, payload=bytes(own)
        )
        if keys := [each for each in own if each % GOP == 0]:
            made = made._replace(
                key_us=at(keys[0]), key_offset=keys[0] - first, flags=PieceFlag.KEY
            )
        pieces.append(made)
    return pieces


def store_live(path: Path, *sessions: range, cause: GapCause = GapCause.SILENT) -> None:
    """Sessions of a recorder, with a gap between each two."""
    options = LogOptions(reserve=0, gather_us=1000, keep_us=KEEP_US)
    writer = LogWriter([path], "r0", options, clock=FakeClock(START_US))
    writer.start()
    for number, pictures in enumerate(sessions):
        if number:
            times = {"start_us": at(sessions[number - 1].stop), "end_us": at(pictures.start)}
            writer.gap(*GATE, Gap(**times, cause=cause))
        writer.open_session(session(GATE, number + 1, writer.epoch))
        for made in numbered_pieces(number + 1, pictures):
            writer.append(made)
    writer.close()


def late_pieces(pictures: range, number: int = 100) -> list[tuple[CameraSession, Piece]]:
    late = session(GATE, number, LATE_EPOCH, at(pictures.start))
    return [(late, made) for made in numbered_pieces(number, pictures, 3)]


def store_late(path: Path, pictures: range, number: int = 100, gap_start: int = 0) -> None:
    writer = LateFootageWriter([path], keep_us=KEEP_US, gap_start_us=at(gap_start))
    writer.append(late_pieces(pictures, number))
    writer.close()


def pictures_in(pieces: Iterable[tuple[CameraSession, Piece]]) -> list[int]:
    return [picture for _, made in pieces for picture in made.payload]


def read_pictures(archive: Archive) -> list[int]:
    return pictures_in(archive.pieces(GATE, at(0), at(256)))
