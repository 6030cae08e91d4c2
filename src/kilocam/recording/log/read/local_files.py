"""Index entries and stored records of this machine's disks, for readers on other machines."""

from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path

from kilocam.core import CameraKey, group_values
from kilocam.recording.log.encryption import NO_KEYS
from kilocam.recording.log.file_names import parse_name
from kilocam.recording.log.format import RecordKind
from kilocam.recording.log.index import IndexEntry, entry_of
from kilocam.recording.log.read.coverage import joined_pieces
from kilocam.recording.log.read.erased import is_erased
from kilocam.recording.log.read.file_cache import FileCache
from kilocam.recording.log.read.file_listing import LogFile
from kilocam.recording.log.read.record_reader import RecordReader
from kilocam.recording.log.read.sources import CameraEntries
from kilocam.recording.log.unsealed_files import UnsealedFileLookup
from kilocam.recording.types.erasures import NO_ERASURES, ErasureList


class LocalFiles:
    """The log files of some storage paths; can be used from several threads. Decrypts nothing."""

    def __init__(
        self,
        paths: Sequence[Path],
        live: UnsealedFileLookup | None = None,
        erasures: ErasureList = NO_ERASURES,
    ) -> None:
        self._erasures = erasures
        self._paths = frozenset(paths)
        self._files = FileCache(paths, live)

    def files(self) -> Sequence[LogFile]:
        """All files, oldest first; the same object while nothing changes."""
        return self._files.files()

    def entries(
        self, key: CameraKey, from_us: int, to_us: int, *, outline: bool = False
    ) -> list[CameraEntries]:
        """Entries that overlap [from_us, to_us), with the sessions of their files.

        An outline has gaps, and one entry for pieces without a hole, even across files.
        """
        files = [
            replace(file, entries=[e for e in file.entries if e.overlaps(from_us, to_us)])
            for file in self._files.camera_entries(key, from_us, to_us, outline=outline)
        ]
        return [
            file
            for file in (_outlined(files) if outline else files)
            if any(entry.kind != RecordKind.SESSION for entry in file.entries)
        ]

    def read(self, key: CameraKey, path: Path, entries: Sequence[IndexEntry]) -> list[bytes | None]:
        """The records as stored; None where the log has no such record of this camera."""
        name = parse_name(path.name)
        if name is None or path.parent not in self._paths:
            return [None] * len(entries)
        identity = LogFile(name=name, path=path).identity
        file = CameraEntries(key=key, path=path, identity=identity, epoch=0, entries=[])
        records: list[bytes | None] = []
        times = self._erasures.current()
        with RecordReader(self._files, NO_KEYS) as reader:
            for entry in entries:
                read = reader.stored(file, entry)
                if read and is_erased(times, key, entry_of(entry.offset, read[0])):
                    read = None
                is_wanted = read and (read[0].key, read[0].sequence) == (key, entry.sequence)
                records.append(read[1] if read and is_wanted else None)
        return records


def _outlined(files: list[CameraEntries]) -> list[CameraEntries]:
    """The first file of each epoch gets the joined pieces of all of them."""
    epochs = group_values((file.epoch, entry) for file in files for entry in file.entries)
    return [
        replace(
            file,
            entries=[
                *joined_pieces(epochs.pop(file.epoch, ())),
                *(entry for entry in file.entries if entry.kind == RecordKind.GAP),
            ],
        )
        for file in files
    ]
