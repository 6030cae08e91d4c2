"""Hides the pieces of erased times, until their files are rewritten."""

from dataclasses import replace

from kilocam.core import CameraKey, Span, uncovered_parts
from kilocam.recording.log.errors import FormatError
from kilocam.recording.log.format import RecordKind
from kilocam.recording.log.index import IndexEntry
from kilocam.recording.log.read.file_listing import LogFile
from kilocam.recording.log.read.sources import CameraEntries
from kilocam.recording.log.sealed_file import DamagedFile, SealedFile
from kilocam.recording.types.erasures import ErasedTimes


def is_erased(times: ErasedTimes, key: CameraKey, entry: IndexEntry) -> bool:
    """Whether a record is a piece with packets of an erased time."""
    if key not in times or entry.kind != RecordKind.PIECE:
        return False
    return bool(times.within(key, entry.wall_us, entry.end_us))


def without_erased(times: ErasedTimes, file: CameraEntries) -> CameraEntries:
    """The other entries of a file."""
    if file.key not in times:
        return file
    return replace(file, entries=[e for e in file.entries if not is_erased(times, file.key, e)])


def without_moved(times: ErasedTimes, file: CameraEntries, *, is_outline: bool) -> CameraEntries:
    """A file without the originals of moved footage. An entry of an outline stands for many."""
    _, created_us, recorder, _ = file.identity
    if not (times.moves(file.key) and (moved := times.moved_from(file.key, created_us, recorder))):
        return file
    entries = []
    for entry in file.entries:
        if entry.kind != RecordKind.PIECE:
            entries.append(entry)
        elif is_outline:
            left = uncovered_parts(Span(start_us=entry.wall_us, end_us=entry.end_us), moved)
            entries += [
                entry._replace(wall_us=e.start_us, duration_us=e.end_us - e.start_us) for e in left
            ]
        elif not any(each.start_us <= entry.wall_us <= each.end_us for each in moved):
            entries.append(entry)
    return replace(file, entries=entries)


def has_erased(times: ErasedTimes, file: LogFile) -> bool:
    """Whether a sealed file has such a piece; raises `OSError`."""
    streams = {key for erasure in times.erasures for key in erasure.streams}
    keys = [key for key in streams if times.within(key, file.name.first_us, file.name.last_us + 1)]
    if not keys:
        return False
    with file.path.open("rb") as opened:
        fd = opened.fileno()
        try:
            sealed = SealedFile(fd, file.path)
            found = {key: sealed.entries(fd, row) for key in keys if (row := sealed.row(key))}
        except FormatError:
            index = DamagedFile(fd, file.path).index
            found = {key: index.entries(key) for key in keys}
    return any(is_erased(times, key, each) for key, entries in found.items() for each in entries)
