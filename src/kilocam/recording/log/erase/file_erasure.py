"""Replaces a sealed file by one without an erased time. All other packets stay as they are.

The file is scanned, so that a damaged index keeps nothing. Bytes that belong to no record are left
out, as nobody can tell whose they are.
"""

import logging
import os
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path

from kilocam.core import CameraKey, Piece, PieceFlag, Track, now_us
from kilocam.recording.log.disk import Disk
from kilocam.recording.log.encryption import NO_KEYS, RecordCipher
from kilocam.recording.log.erase.piece_cuts import PieceCut, PieceCuts, ends_just_before
from kilocam.recording.log.erase.search import BorderEntries, is_moved
from kilocam.recording.log.errors import FootageLocked, FormatError
from kilocam.recording.log.file_names import parse_name
from kilocam.recording.log.format import RecordKind
from kilocam.recording.log.index import JITTER_TOLERANCE_US, IndexEntry, entry_of
from kilocam.recording.log.maintain.camera_thinning import CameraRecords, FrameCutter
from kilocam.recording.log.maintain.rewrite import IsTaken, locked_for_rewrite, replace_file
from kilocam.recording.log.read.piece_parts import from_key_frame
from kilocam.recording.log.scan import ScannedRecord, scan
from kilocam.recording.log.sealed_file import read_at
from kilocam.recording.types.erasures import Erasure, erased_gap
from kilocam.recording.types.sub_streams import ANALYSED_CODECS

_TEMPORARY_FILE = ".erased"
_ROUNDING_US = 1000
"""A picture this shortly before an erasure goes too: its time may have been rounded."""

_log = logging.getLogger(__name__)


def erase_file(
    file: Path,
    erasure: Erasure,
    borders: BorderEntries,
    *,
    cutter: FrameCutter,
    cipher: RecordCipher = NO_KEYS,
    disk: Disk | None = None,
    is_taken: IsTaken = lambda _: False,
) -> Path:
    """Replace a sealed file in its folder; returns the new file, or `file` if nothing changes.

    Raises:
        OSError, FormatError: the disk failed or has no space for both files.
        FileNotFoundError: the file was deleted, or is being replaced by another process.
    """
    with locked_for_rewrite(file) as fd:
        found, is_damaged = _scan_entries(fd)
        replaced: dict[int, list[bytes]] = {}
        if erasure.move:
            replaced = {offset: [] for offset in _moved_offsets(found, erasure)}
        for key in () if erasure.move else erasure.streams:
            records = CameraRecords(fd, file, key, [e for of, e in found if of == key], cipher)
            replaced |= _StreamErasure(records, erasure, cutter).replacements(borders.get(key, ()))
        if not replaced and not (is_damaged and _overlaps(file, erasure)):
            return file
        if is_damaged:
            _log.warning("log file %s: its unreadable bytes go with erasure %s", file, erasure.id)

        def remaining() -> Iterator[bytes]:
            for _, entry in found:
                if entry.offset in replaced:
                    yield from replaced[entry.offset]
                else:
                    yield read_at(fd, entry.length, entry.offset)

        return replace_file(
            file,
            fd,
            {},
            remaining(),
            temporary=_TEMPORARY_FILE,
            disk=disk or Disk(),
            is_taken=is_taken,
            sealed_us=now_us(),
            repairs=True,
        )


def _moved_offsets(found: Sequence[tuple[CameraKey, IndexEntry]], erasure: Erasure) -> set[int]:
    """The pieces that have moved, and the sessions of which nothing stays. No gap replaces them."""
    own = [entry for key, entry in found if key == erasure.streams[0]]
    gone = {each.offset for each in own if is_moved(erasure, each)}
    staying = {e.session for e in own if e.kind != RecordKind.SESSION and e.offset not in gone}
    return gone and gone | {each.offset for each in own if each.session not in staying}


def _overlaps(file: Path, erasure: Erasure) -> bool:
    name = parse_name(file.name)
    return name is None or (name.first_us < erasure.end_us and name.last_us >= erasure.start_us)


def _scan_entries(fd: int) -> tuple[list[tuple[CameraKey, IndexEntry]], bool]:
    """The records of all cameras, and whether there are other bytes between them."""
    entries, is_damaged = [], False
    for found in scan(fd, 0, os.fstat(fd).st_size, resync=True):
        if not isinstance(found, ScannedRecord):
            is_damaged = True
        elif found.header.kind in (RecordKind.PIECE, RecordKind.SESSION, RecordKind.GAP):
            entries.append((found.header.key, entry_of(found.offset, found.header)))
    return entries, is_damaged


@dataclass(slots=True)
class _Hole:
    """Pieces that go, and what stays of the first and the last one."""

    first: IndexEntry
    last: IndexEntry
    end_us: int
    tail: Piece | None = None

    def continues_with(self, entry: IndexEntry) -> bool:
        is_near = abs(entry.wall_us - self.end_us) <= JITTER_TOLERANCE_US
        is_inside = self.first.wall_us <= entry.wall_us <= self.end_us
        return self.tail is None and entry.session == self.last.session and (is_near or is_inside)


class _StreamErasure:
    """One stream in one file. A piece that is damaged or has no key here goes whole."""

    def __init__(self, records: CameraRecords, erasure: Erasure, cutter: FrameCutter) -> None:
        self._records, self._erasure, self._cutter = records, erasure, cutter
        self._pieces = [entry for entry in records.entries if entry.kind == RecordKind.PIECE]
        self._has_sessions = True
        try:
            records.read_sessions()
        except FootageLocked, FormatError:
            self._has_sessions = False
        self._start_us = self._find_start()

    def replacements(self, borders: Sequence[IndexEntry]) -> dict[int, list[bytes]]:
        """By the offset of each piece that changes: the records that take its place."""
        cuts = PieceCuts([*self._records.entries, *borders], self._start_us, self._erasure.end_us)
        replaced: dict[int, list[bytes]] = {}
        holes: list[_Hole] = []
        for entry in self._pieces:
            cut = cuts.of(entry)
            tail = self._tail(entry) if PieceCut.RESUMES in cut else None
            depends = cut is PieceCut.DEPENDS and self._has_key_frames(entry)
            if not (PieceCut.ERASED in cut or depends or tail):
                continue
            replaced[entry.offset] = []
            if not (holes and holes[-1].continues_with(entry)):
                holes.append(_Hole(entry, entry, entry.end_us))
            hole = holes[-1]
            if not hole.first.duration_us and entry.wall_us <= hole.first.wall_us:
                hole.first = entry  # after sound alone: it may hold a picture up to the erasure
            hole.last, hole.tail = entry, tail
            hole.end_us = tail.wall_us if tail else max(hole.end_us, entry.end_us)
        for hole in holes:
            for offset, record in self._remains(hole):
                replaced[offset].append(record)
        return replaced

    def _remains(self, hole: _Hole) -> Iterator[tuple[int, bytes]]:
        first, last, head = hole.first, hole.last, self._head(hole.first)
        if head and hole.tail and first is last:  # two pieces need two numbers (I9)
            later = (e.sequence for e in self._records.entries if e.offset > last.offset)
            if next(later, None) not in (last.sequence, last.sequence + 1):
                last = last._replace(sequence=last.sequence + 1)
            else:
                head = None
        if head:
            yield self._records.pack_piece(first, head)
        if (start_us := self._start_us if head else first.wall_us) < hole.end_us:
            yield self._records.pack_gap(first, erased_gap(start_us, hole.end_us))
        if hole.tail:
            yield self._records.pack_piece(last, hole.tail)

    def _find_start(self) -> int:
        """The start of the erasure, or a moment of an earlier piece that has erased pictures."""
        start_us = self._erasure.start_us
        for entry in self._pieces:
            is_near = ends_just_before(entry, start_us)
            if is_near and (read := self._read(entry)) and self._head_bytes(*read) is not None:
                return entry.end_us - 1
        return start_us

    def _head_bytes(self, piece: Piece, track: Track) -> int | None:
        """Where the first erased picture or sound of a piece begins."""
        from_us = self._erasure.start_us - _ROUNDING_US
        starts = [at for at, _, at_us in self._packets(piece, track) if at_us >= from_us]
        if piece.key_us >= from_us:
            starts.append(piece.key_offset)  # with its parameter sets
        for sound in self._records.sounds(piece.session):
            times = self._cutter.sound_times(sound, track, piece.payload, piece.media_ts)
            starts += [at for at, us in times if piece.wall_us + us >= self._erasure.start_us]
        return min(starts, default=None)

    def _head(self, entry: IndexEntry) -> Piece | None:
        """The part of a piece before the erased time."""
        if not entry.wall_us <= self._start_us < entry.end_us or not (read := self._read(entry)):
            return None
        piece, length = read[0], self._head_bytes(*read)
        if piece.frames and piece.payload and not self._packets(*read):
            return None  # their type is not that of the SDP, so their times are unknown
        payload = piece.payload[:length]
        if piece.wall_us == self._start_us:  # only sound can have arrived before that picture
            if not payload:
                return None
            piece = piece._replace(wall_us=piece.wall_us - 1)
        if length is not None and length <= piece.key_offset:
            piece = piece._replace(key_us=0, key_offset=-1, flags=piece.flags & ~PieceFlag.KEY)
        duration_us, flags = self._start_us - piece.wall_us, piece.flags | PieceFlag.CUT
        return piece._replace(payload=payload, duration_us=duration_us, flags=flags)

    def _tail(self, entry: IndexEntry) -> Piece | None:
        """A piece from its key frame on. In an open GOP, erased pictures may follow that frame."""
        if not (read := self._read(entry)):
            return None
        piece = from_key_frame(read[0], read[1].clock_rate)
        packets, payload = self._packets(piece, read[1]), bytearray(piece.payload)
        limit_us = piece.key_us - _ROUNDING_US
        key_at = next((at for at, _, at_us in packets if at_us >= limit_us), 0)
        for at, end, at_us in reversed(packets):
            if at > key_at and at_us < limit_us:
                payload[at:end] = self._cutter.empty_packet(piece.payload[at:end])
        flags = piece.flags | PieceFlag.CUT | PieceFlag.DISCONTINUITY
        return piece._replace(payload=bytes(payload), flags=flags)

    def _packets(self, piece: Piece, track: Track) -> list[tuple[int, int, int]]:
        return [
            (at, end, piece.wall_us + ticks * 1_000_000 // track.clock_rate)
            for at, end, ticks in self._cutter.packet_times(track, piece.payload, piece.media_ts)
        ]

    def _has_key_frames(self, entry: IndexEntry) -> bool:
        track = self._records.video(entry)
        return track.codec in ANALYSED_CODECS if track else not self._has_sessions

    def _read(self, entry: IndexEntry) -> tuple[Piece, Track] | None:
        if (track := self._records.video(entry)) is None:
            return None
        try:
            piece = self._records.piece(entry)
        except FootageLocked:
            return None
        # A new hash would hide a changed payload.
        return None if piece.flags & PieceFlag.DAMAGED & ~entry.flags else (piece, track)
