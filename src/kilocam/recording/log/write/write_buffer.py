"""The write buffer of a disk: accepted records that are not written yet (I11).

The event loop appends records, the writer thread of the disk takes them. The buffer also knows the
durable position, because both move to another disk at the same moment if this one fails (P9).
"""

import threading
from collections import deque
from dataclasses import replace
from operator import itemgetter
from typing import NamedTuple

from kilocam.core import CameraKey, Gap, GapCause, Piece
from kilocam.recording.log.format import HeaderTemplate, PackedSession
from kilocam.recording.log.index import JITTER_TOLERANCE_US

_CAMERAS_PER_LIMIT, _MAX_GROWTH = 500, 4
PAUSE_US = 4_000_000
"""The write buffer keeps the records of this time even beyond its usual limit, up to `pause_limit`.
So a short pause of the disk loses nothing at any bit rate."""
_OVERHEAD = 256
_GAPS_PER_CAMERA = 16


class BufferedCamera:
    """What the disk writer needs to know about a camera. Only its thread changes `stored_us`."""

    __slots__ = ("header_template", "keep_us", "key", "stored_us")

    def __init__(self, key: CameraKey, keep_us: int, epoch: int) -> None:
        self.key = key
        self.keep_us = keep_us
        self.header_template = HeaderTemplate(key, epoch, 0)
        """The record header for this camera's gaps outside of a session."""
        self.stored_us: int | None = None
        """End of the newest written footage or gap."""


class PendingRecord:
    """A piece or gap to store. `packed` is None for a gap outside of a session.

    A plain class, which compiles to a small C structure; each piece has one.
    """

    __slots__ = ("camera", "packed", "sequence", "value")

    def __init__(
        self,
        camera: BufferedCamera,
        packed: PackedSession | None,
        sequence: int,
        value: Piece | Gap,
    ) -> None:
        self.camera, self.packed, self.sequence, self.value = camera, packed, sequence, value

    @property
    def payload(self) -> bytes:
        """The packets; empty for a gap."""
        return self.value.payload if isinstance(self.value, Piece) else b""


BufferedGap = tuple[BufferedCamera, int, Gap]
"""A gap that waits to be written: its camera, its sequence number and the gap."""


class BufferPosition(NamedTuple):
    """How far a disk's log has got once all records from one `WriteBuffer.take` are written."""

    take_number: int
    sequence: int
    """Highest sequence number accepted before that `take`."""


def _size(record: PendingRecord) -> int:
    return _OVERHEAD + len(record.payload)


class WriteBuffer:
    """A bounded queue of records. When it is full, the oldest pieces become gaps with `cause`.

    It is full at `limit`. Up to `pause_limit`, it still keeps the records of the last `PAUSE_US`.
    """

    def __init__(self, limit: int, pause_limit: int = 0) -> None:
        self._pause_limit = pause_limit
        self.limit = self._base_limit = limit
        self._camera_count = 0
        self.cause = GapCause.DISK_SLOW
        self.filled = threading.Event()
        self.lock = threading.Lock()
        self.pushed = 0
        """Highest accepted sequence number."""
        self.dropped = 0
        """Number of dropped pieces."""
        self.durable = 0
        """Everything up to this sequence number is on stable storage."""
        self.written = 0
        """All records up to this sequence number are written and readable, but maybe not synced."""
        self.closed = False
        """The disk was given up: `push` refuses records, another disk takes them."""
        self.in_flight: list[PendingRecord] = []
        """Taken records that are not written yet; the writer thread shortens the list."""
        self._take_number = 0
        self._durable_from_take = 0
        """Number of the first `take` that includes records handed over by a failed disk. Positions
        from earlier takes do not cover those records, so `set_durable` ignores them."""
        self._records: deque[PendingRecord] = deque()
        self.bytes = 0
        """Bytes in the buffer."""
        self._gaps: dict[BufferedCamera, list[tuple[int, Gap]]] = {}

    def add_camera(self) -> None:
        """Count one more camera. Beyond 500 cameras the limit grows with them, up to fourfold."""
        self._camera_count += 1
        growth = min(max(1, self._camera_count / _CAMERAS_PER_LIMIT), _MAX_GROWTH)
        self.limit = int(self._base_limit * growth)

    def push(self, record: PendingRecord) -> bool:
        """Append a record; False if the buffer is closed."""
        size = _OVERHEAD + len(record.payload)
        with self.lock:
            if self.closed:
                return False
            if not self._records:
                self.filled.set()
            self._records.append(record)
            self.bytes += size
            self.pushed = record.sequence
            if self.bytes > self.limit:
                self._drop_oldest()
        return True

    def begin(self, sequence: int, *, closed: bool) -> None:
        """Start with everything up to `sequence` stored by earlier runs."""
        self.pushed = self.durable = self.written = sequence
        self.closed = closed

    def take(self) -> BufferPosition:
        """Move all records to `in_flight`, gaps first; returns the position after writing them."""
        with self.lock:
            self.in_flight = [*self._gap_records(), *self._records]
            self._empty()
            self._take_number += 1
            return BufferPosition(self._take_number, self.pushed)

    def return_in_flight(self) -> None:
        """Put records that could not be written back to the front of the buffer."""
        with self.lock:
            if not self.closed:  # `hand_over_to` has moved them already
                self._put_first(self.in_flight)
            self.in_flight = []

    def add_gaps(self, gaps: list[BufferedGap]) -> None:
        """Add gaps that are older than all buffered records. A closed buffer ignores them."""
        with self.lock:
            if gaps and not self.closed:
                newer = [(e, *gap) for e, own in self._gaps.items() for gap in own]
                self._gaps.clear()
                for each in sorted([*gaps, *newer], key=itemgetter(1)):
                    self._add_gap(*each)
                self.filled.set()

    def set_durable(self, position: BufferPosition) -> None:
        """Note that all records up to `position` are synced to stable storage."""
        with self.lock:
            if position.take_number >= self._durable_from_take:
                self.durable = max(self.durable, position.sequence)

    def hand_over_to(self, other: WriteBuffer) -> None:
        """Move all records to the front of another disk's buffer, and refuse new ones.

        Both buffers are locked, so that newer records of a camera cannot overtake these. The other
        buffer also takes over the durable position, as these records are not stored yet.
        """
        with self.lock, other.lock:
            self.closed = True
            if self.durable < self.pushed:
                has_pending = other.durable < other.pushed
                other.durable = min(other.durable, self.durable) if has_pending else self.durable
                other.pushed = max(other.pushed, self.pushed)
                other._durable_from_take = other._take_number + 1
            other._put_first([*self._gap_records(), *self.in_flight, *self._records])
            self._empty()
            self.in_flight = []

    def reopen(self) -> None:
        """Accept records again after the disk was repaired; another disk has the earlier ones."""
        with self.lock:
            self.in_flight = []
            self.durable = self.pushed
            self.cause, self.closed = GapCause.DISK_SLOW, False

    def _put_first(self, records: list[PendingRecord]) -> None:
        self._records.extendleft(reversed(records))
        self.bytes += sum(_size(record) for record in records)
        if self._records:
            self.filled.set()
        if self.bytes > self.limit:
            self._drop_oldest()

    def __len__(self) -> int:
        return len(self._records) + len(self._gaps)

    def _gap_records(self) -> list[PendingRecord]:
        gap_records = [
            PendingRecord(camera, None, sequence, gap)
            for camera, gaps in self._gaps.items()
            for sequence, gap in gaps
        ]
        return sorted(gap_records, key=lambda record: record.sequence)

    def _empty(self) -> None:
        self._gaps.clear()
        self._records.clear()
        self.bytes = 0
        self.filled.clear()

    def _drop_oldest(self) -> None:
        while self.bytes > self.limit and self._records:
            # Sequence numbers are wall times in microseconds, or greater (I9).
            is_recent = self.pushed - self._records[0].sequence <= PAUSE_US
            if is_recent and self.bytes <= self._pause_limit:
                return
            record = self._records.popleft()
            self.bytes -= _size(record)
            value = record.value
            if isinstance(value, Piece):
                self.dropped += 1
                gap = Gap(
                    start_us=value.wall_us,
                    end_us=value.wall_us + value.duration_us,
                    cause=self.cause,
                    detail="dropped before it could be written",
                )
            else:
                gap = value
            self._add_gap(record.camera, record.sequence, gap)

    def _add_gap(self, camera: BufferedCamera, sequence: int, gap: Gap) -> None:
        gaps = self._gaps.setdefault(camera, [])
        if gaps:
            last = gaps[-1][1]
            is_adjacent = (
                gap.cause == last.cause and gap.start_us - last.end_us <= JITTER_TOLERANCE_US
            )
            if is_adjacent or len(gaps) >= _GAPS_PER_CAMERA:
                start = min(last.start_us, gap.start_us)
                end = max(last.end_us, gap.end_us)
                gaps[-1] = (sequence, replace(last, start_us=start, end_us=end))
                return
        gaps.append((sequence, gap))
