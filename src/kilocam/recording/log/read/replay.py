"""Finds the windows in stored footage again (P8), after an outage of the message queue."""

import contextlib
import heapq
import os
from collections.abc import Iterator, Sequence
from dataclasses import replace
from operator import itemgetter
from pathlib import Path

from kilocam.core import CameraKey, CameraSession, GopRef, Piece
from kilocam.recording.log.encryption import NO_KEYS, RecordCipher
from kilocam.recording.log.errors import FootageLocked, FormatError
from kilocam.recording.log.file_names import VERSION_FILE, FileName, list_names
from kilocam.recording.log.format import RecordKind, payload_matches, piece_of, session_of
from kilocam.recording.log.gop_tracker import MAX_GOP_US, GopTracker, LogPosition
from kilocam.recording.log.scan import ScannedRecord, scan
from kilocam.recording.log.sealed_file import SealedFile

_StoredPiece = tuple[int, CameraSession, Piece, int, bool]
"""Sequence number, session, piece without payload, payload size, whether the file is sealed."""


def replay(
    paths: Sequence[Path],
    position: LogPosition,
    cipher: RecordCipher = NO_KEYS,
    *,
    unreadable: set[Path] | None = None,
) -> Iterator[tuple[GopRef, LogPosition]]:
    """Yield the windows of stored footage after a position; only headers are read.

    It starts a minute earlier, so that each `GopTracker` has the same state as during recording.
    Windows in sealed files are marked as durable. Each window comes once and without its onset,
    because analysis reads the next window of stored footage anyway.

    Paths that are not mounted, or cannot be read completely, are added to `unreadable`. They do
    not hold up the others.

    Raises:
        OSError: no path can be listed.
    """
    failed = set() if unreadable is None else unreadable
    start_sequence = max(0, position.sequence - MAX_GOP_US)
    trackers: dict[CameraKey, GopTracker] = {}
    streams = [
        _pieces_of_group(group, start_sequence, cipher, failed)
        for group in _file_groups(paths, position.recorder, failed)
    ]
    previous = 0
    for sequence, session, piece, size, durable in heapq.merge(*streams, key=itemgetter(0)):
        if sequence == previous:
            continue
        previous = sequence
        key = CameraKey(piece.tenant, piece.camera)
        ref = trackers.setdefault(key, GopTracker()).feed(session, piece, size)
        if ref is not None and sequence > position.sequence:
            found_at = LogPosition(recorder=position.recorder, sequence=sequence)
            yield replace(ref, durable=durable), found_at


def _file_groups(
    paths: Sequence[Path], recorder: str, failed: set[Path]
) -> list[list[tuple[Path, FileName]]]:
    """Files of a recorder, grouped by path and retention, in order."""
    groups: dict[tuple[Path, int], list[tuple[Path, FileName]]] = {}
    unlisted = 0
    for path in paths:
        try:
            names = list_names(path)
            if not names and not (path / VERSION_FILE).exists():  # an empty mount point
                failed.add(path)
        except OSError:
            failed.add(path)
            unlisted += 1
            if unlisted == len(paths):
                raise
            continue
        for name in names:
            if name.recorder == recorder:
                groups.setdefault((path, name.keep_s), []).append((path / str(name), name))
    return list(groups.values())


def _pieces_of_group(
    group: list[tuple[Path, FileName]], after: int, cipher: RecordCipher, failed: set[Path]
) -> Iterator[_StoredPiece]:
    """Pieces of a group of files from a sequence number on; the numbers never decrease."""
    first = len(group)
    while first and _reaches(*group[first - 1], after):
        first -= 1
    highest = after
    for file, name in group[first:]:
        try:
            for stored in _pieces(file, name, after, cipher):
                highest = max(highest, stored[0])
                yield (highest, *stored[1:])
        except OSError:
            failed.add(file.parent)


def _reaches(file: Path, name: FileName, after: int) -> bool:
    if not name.sealed:
        return True
    try:
        with file.open("rb") as opened:
            return SealedFile(opened.fileno(), file, check=False).footer.last_sequence >= after
    except FileNotFoundError:
        return False
    except FormatError:
        return True  # its records may still be readable
    except OSError:
        return name.last_us >= after  # sequence numbers are usually wall times (I9)


def _pieces(file: Path, name: FileName, after: int, cipher: RecordCipher) -> Iterator[_StoredPiece]:
    fd = _open(file, name)
    if fd is None:
        return
    sessions: dict[CameraKey, CameraSession] = {}
    try:
        for found in scan(fd, 0, os.fstat(fd).st_size, resync=name.sealed):
            if not isinstance(found, ScannedRecord):
                continue
            header = found.header
            if header.kind == RecordKind.SESSION:
                with contextlib.suppress(FormatError, FootageLocked):
                    header, record = cipher.decrypt(header, found.header_bytes + found.payload(fd))
                    payload = record[header.header_length :]
                    if payload_matches(header, payload):
                        sessions[header.key] = session_of(payload)
            elif header.kind == RecordKind.PIECE and header.sequence >= after:
                session = sessions.get(header.key)
                if session is not None and session.session == header.session:
                    piece = piece_of(header, b"")
                    yield header.sequence, session, piece, header.payload_length, name.sealed
    finally:
        os.close(fd)


def _open(file: Path, name: FileName) -> int | None:
    """Open a file, even if it was sealed and renamed meanwhile; None if it was deleted."""
    with contextlib.suppress(FileNotFoundError):
        return os.open(file, os.O_RDONLY | os.O_CLOEXEC)
    for found in list_names(file.parent):
        if found.identity == name.identity:
            with contextlib.suppress(FileNotFoundError):
                return os.open(file.parent / str(found), os.O_RDONLY | os.O_CLOEXEC)
    return None
