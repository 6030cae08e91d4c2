"""Erasures: times of cameras of which nothing may be stored, now or later.

Each machine has those of all tenants in a file, which is read without the database. The list only
grows. So neither a shard that is away nor a restored backup undoes an erasure. For the same reason
the file also has the people who were removed, and the imported footage that has moved.
"""

import json
from bisect import bisect_left, bisect_right
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import asdict, dataclass
from operator import attrgetter
from pathlib import Path
from typing import Any, Literal

from kilocam.core import CameraKey, Gap, GapCause, Span, group_values, merge_spans
from kilocam.core.files import file_lock, write_atomic
from kilocam.recording.types.late_footage import IMPORT_RECORDER
from kilocam.recording.types.sub_streams import sub_stream_key

RemovalKind = Literal["user", "token", "person", "photo", "tenant"]


@dataclass(frozen=True, slots=True, kw_only=True)
class Removal:
    """A user, a token, a known person, a photo of one or a tenant is gone; `subject` is its id."""

    id: str
    tenant: str
    kind: RemovalKind
    subject: str


@dataclass(frozen=True, slots=True, kw_only=True)
class FootageMove:
    """Imported footage was copied to the camera `target`, and is `by_us` later there."""

    target: str
    by_us: int
    before_us: int
    """The log files of the originals are older than this, and those of the copy are not."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Erasure:
    """The time [start_us, end_us) of a camera and its sub stream; `id` is that of the operation."""

    id: str
    tenant: str
    camera: str
    start_us: int
    end_us: int
    move: FootageMove | None = None
    """If it is set, only the originals of moved footage go, and the time is free afterwards."""

    def takes_from(self, created_us: int, recorder: str) -> bool:
        """Whether it applies to the log file with these parts in its name."""
        return not self.move or (recorder == IMPORT_RECORDER and created_us < self.move.before_us)

    @property
    def streams(self) -> tuple[CameraKey, CameraKey]:
        """The names of the camera and of its sub stream in the log."""
        key = CameraKey(self.tenant, self.camera)
        return key, sub_stream_key(key)


def erased_gap(start_us: int, end_us: int) -> Gap:
    """The gap of an erased time."""
    return Gap(start_us=start_us, end_us=end_us, cause=GapCause.ERASED)


class ErasedTimes:
    """An unchanging list of erasures."""

    def __init__(self, erasures: Iterable[Erasure] = (), removals: Iterable[Removal] = ()) -> None:
        self.erasures = tuple(dict.fromkeys(erasures))
        """With the moves."""
        self.removals = tuple(dict.fromkeys(removals))
        self._moves = group_values((e.streams[0], e) for e in self.erasures if e.move)
        spans = group_values(
            (key, Span(start_us=each.start_us, end_us=each.end_us))
            for each in self.erasures
            if not each.move
            for key in each.streams
        )
        self._spans = {key: merge_spans(found) for key, found in spans.items()}

    def __contains__(self, key: CameraKey) -> bool:
        return key in self._spans

    def __len__(self) -> int:
        return len(self.erasures) + len(self.removals)

    def __or__(self, other: ErasedTimes) -> ErasedTimes:
        return ErasedTimes(self.erasures + other.erasures, self.removals + other.removals)

    def moves(self, key: CameraKey) -> Sequence[Erasure]:
        """The moves of a camera's imported footage, oldest first."""
        return self._moves.get(key, ())

    def moved_from(self, key: CameraKey, created_us: int, recorder: str) -> Sequence[Span]:
        """The times of a camera that have left the log file with these parts in its name."""
        moves = (each for each in self.moves(key) if each.takes_from(created_us, recorder))
        return merge_spans(Span(start_us=each.start_us, end_us=each.end_us) for each in moves)

    def within(self, key: CameraKey, from_us: int, to_us: int) -> Sequence[Span]:
        """The erased times of a camera or sub stream that overlap a range, or contain its start."""
        if (spans := self._spans.get(key)) is None:
            return ()
        first = bisect_right(spans, from_us, key=attrgetter("end_us"))
        last = bisect_left(spans, max(to_us, from_us + 1), key=attrgetter("start_us"))
        return tuple(spans[first:last])


class ErasureList:
    """The file, for several threads; without one, a list that stays empty."""

    def __init__(self, file: Path | None = None) -> None:
        self._file = file
        self._read: tuple[object, ErasedTimes] = None, ErasedTimes()
        self._added: object = None
        """The last call of `add`, which is repeated each second."""

    def current(self) -> ErasedTimes:
        """The list, for the cost of a `stat`; the same object while nothing has changed.

        While the file is missing or damaged the last list counts, until `add` writes it again.
        """
        stored = self._stored()
        return self._read[1] if stored is None else stored

    def add(self, erasures: Sequence[Erasure], removals: Sequence[Removal] = ()) -> None:
        """Add the entries that the file lacks; raises `OSError`."""
        if self._file is None or not (erasures or removals):
            return
        if (self._stored(), [*erasures], [*removals]) == self._added:
            return
        with file_lock(self._file.with_suffix(".lock")):
            known = self.current()
            joined = known | ErasedTimes(erasures, removals)
            if len(joined) > len(known) or self._stored() is None:
                write_erasures(self._file, joined)
            self._added = self.current(), [*erasures], [*removals]

    def _stored(self) -> ErasedTimes | None:
        if self._file is None:
            return None
        try:
            status = self._file.stat()
        except OSError:
            return None
        if (state := (status.st_mtime_ns, status.st_size)) != (read := self._read)[0]:
            if (times := read_erasures(self._file)) is None:
                return None
            self._read = read = state, times
        return read[1]


def read_erasures(file: Path) -> ErasedTimes | None:
    """The list in a file; None if that is missing or damaged."""
    try:
        stored = json.loads(file.read_bytes())
        erasures = map(parse_erasure, (*stored["erasures"], *stored.get("moves", ())))
        return ErasedTimes(erasures, (Removal(**each) for each in stored.get("removals", ())))
    except OSError, ValueError, KeyError, TypeError:
        return None


def parse_erasure(values: Mapping[str, Any]) -> Erasure:  # Any: JSON
    """An erasure from a file or a row."""
    fields = dict(values)
    move = fields.pop("move", None)
    return Erasure(**fields, move=FootageMove(**move) if move else None)


def write_erasures(file: Path, times: ErasedTimes) -> None:
    """Replace a file; raises `OSError`."""
    listed = [asdict(each) for each in times.erasures]
    stored = {
        "moves": [each for each in listed if each["move"]],
        "erasures": [{k: v for k, v in e.items() if k != "move"} for e in listed if not e["move"]],
        "removals": [asdict(each) for each in times.removals],
    }
    write_atomic(file, json.dumps(stored))


NO_ERASURES = ErasureList()
