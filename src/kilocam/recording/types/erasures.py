"""Erasures: times of cameras of which nothing may be stored, now or later.

Each machine has those of all tenants in a file, which is read without the database. The list only
grows. So neither a shard that is away nor a restored backup undoes an erasure.
"""

import json
from bisect import bisect_left, bisect_right
from collections.abc import Iterable, Sequence
from dataclasses import asdict, dataclass
from operator import attrgetter
from pathlib import Path

from kilocam.core import CameraKey, Gap, GapCause, Span, group_values, merge_spans
from kilocam.core.files import file_lock, write_atomic
from kilocam.recording.types.sub_streams import sub_stream_key


@dataclass(frozen=True, slots=True, kw_only=True)
class Erasure:
    """The time [start_us, end_us) of a camera and its sub stream; `id` is that of the operation."""

    id: str
    tenant: str
    camera: str
    start_us: int
    end_us: int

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

    def __init__(self, erasures: Iterable[Erasure] = ()) -> None:
        self.erasures = tuple(erasures)
        spans = group_values(
            (key, Span(start_us=each.start_us, end_us=each.end_us))
            for each in self.erasures
            for key in each.streams
        )
        self._spans = {key: merge_spans(found) for key, found in spans.items()}

    def __contains__(self, key: CameraKey) -> bool:
        return key in self._spans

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

    def current(self) -> ErasedTimes:
        """The list, for the cost of a `stat`; the same object while nothing has changed.

        While the file is missing or damaged the last list counts, until `add` writes it again.
        """
        stored = self._stored()
        return self._read[1] if stored is None else stored

    def add(self, erasures: Sequence[Erasure]) -> None:
        """Add the erasures that the file lacks; raises `OSError`."""
        if self._file is None or not erasures:
            return
        with file_lock(self._file.with_suffix(".lock")):
            known = self.current().erasures
            joined = dict.fromkeys((*known, *erasures))
            if len(joined) > len(known) or self._stored() is None:
                write_atomic(self._file, json.dumps({"erasures": list(map(asdict, joined))}))

    def _stored(self) -> ErasedTimes | None:
        if self._file is None:
            return None
        try:
            status, read = self._file.stat(), self._read
            if (state := (status.st_mtime_ns, status.st_size)) != read[0]:
                listed = json.loads(self._file.read_bytes())["erasures"]
                self._read = read = state, ErasedTimes(Erasure(**each) for each in listed)
        except OSError, ValueError, KeyError, TypeError:
            return None
        return read[1]


NO_ERASURES = ErasureList()
