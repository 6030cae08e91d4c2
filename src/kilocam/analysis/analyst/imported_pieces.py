"""Reads some minutes of imported footage by key frame; only positions stay in memory."""

from bisect import bisect_right
from collections.abc import Iterator

from kilocam.core import CameraKey, CameraSession, Piece, Span
from kilocam.recording.log import Archive
from kilocam.recording.log.gop_tracker import MAX_GOP_US, MAX_PLAYED_GOP_US, WINDOW_US
from kilocam.recording.types.late_footage import IMPORT_EPOCH


class ImportedPieces:
    """An `IndexedPieces` without what a camera has sent, and what is erased. It blocks."""

    def __init__(self, archive: Archive, key: CameraKey, span: Span) -> None:
        self._archive = archive
        for before_us in MAX_GOP_US, MAX_PLAYED_GOP_US:
            marks = archive.marks(key, span.start_us - before_us, span.end_us + 2 * WINDOW_US)
            self._marks = [mark for mark in marks if mark.epoch == IMPORT_EPOCH]
            self._keys = [number for number, mark in enumerate(self._marks) if mark.entry.key_us]
            self.keys_us = [self._marks[number].entry.key_us for number in self._keys]
            if self._keys and (self._keys[0] == 0 or self.keys_us[0] <= span.start_us - WINDOW_US):
                break

    def read(self, number: int, *, is_alone: bool) -> Iterator[tuple[CameraSession, Piece]]:
        """See `IndexedPieces`."""
        first, end, at_us = self._keys[number], len(self._marks), self.keys_us[number]
        if is_alone:  # a large key frame goes on in pieces of the same time
            end = bisect_right(self._marks, at_us, first + 1, key=lambda mark: mark.entry.wall_us)
        return self._archive.read(self._marks[first:end])
