"""Log files in another folder as a `RecordSource`, like a machine that can be away."""

from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path

from kilocam.core import CameraKey, Gap, GapCause, Span
from kilocam.recording.log import Archive, CameraEntries, IndexEntry, SourceEntries
from kilocam.recording.log.read.local_files import LocalFiles


class OtherMachine:
    """Counts its requests."""

    def __init__(self, path: Path) -> None:
        self.is_away = False
        self.listings = 0
        self.batches: list[int] = []
        self._files, self._archive = LocalFiles([path]), Archive([path])

    def entries(
        self, key: CameraKey, from_us: int, to_us: int, *, outline: bool = False
    ) -> SourceEntries:
        self.listings += 1
        if self.is_away:
            away = [
                Gap(start_us=s.start_us, end_us=s.end_us, cause=GapCause.AWAY, detail="it is away")
                for s in self._archive.spans(key, from_us, to_us)
            ]
            return SourceEntries(away=away)
        files = self._files.entries(key, from_us, to_us, outline=outline)
        return SourceEntries(files=[replace(file, source=self) for file in files])

    def read(self, file: CameraEntries, entries: Sequence[IndexEntry]) -> list[bytes | None]:
        self.batches.append(len(entries))
        if self.is_away:
            return [None] * len(entries)
        return self._files.read(file.key, file.path, entries)

    def extent(self, key: CameraKey) -> Span | None:
        spans = self._archive.spans(key, 0, 1 << 61)
        return Span(start_us=spans[0].start_us, end_us=spans[-1].end_us) if spans else None

    def keys(self) -> Sequence[CameraKey]:
        return self._archive.keys()
