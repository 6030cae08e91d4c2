"""Tracks the position up to which all windows of a partition are analysed or skipped (settled).

A restart continues from that position, the checkpoint.
"""

from collections import OrderedDict
from dataclasses import dataclass

from kilocam.core.bus import StreamPosition


class _ReadRange:
    """Tracks the messages of one reader, which are read in order but settled in any order."""

    def __init__(self, position: StreamPosition | None) -> None:
        self.position = position
        """All windows up to this position in the queue are analysed or skipped."""
        self._last_read = position
        self._open: OrderedDict[StreamPosition, int] = OrderedDict()

    def read(self, position: StreamPosition, windows: int) -> None:
        self._last_read = position
        if windows:
            self._open[position] = windows
        elif not self._open:  # a message with only the windows of other subpartitions
            self.position = position

    def settle(self, position: StreamPosition, windows: int) -> None:
        if self._open.get(position, 0) > windows:
            self._open[position] -= windows
        else:
            self._open.pop(position, None)
        first = next(iter(self._open), None)
        if first is None:
            self.position = self._last_read
        else:
            self.position = StreamPosition(first.epoch, first.sequence - 1)

    @property
    def settled(self) -> bool:
        """Whether all windows read so far are settled."""
        return not self._open


@dataclass(slots=True)
class _OutageBacklog:
    """The part of a partition that was unread after an outage, and has a reader of its own."""

    positions: _ReadRange
    upto: StreamPosition
    """Position of its last message; the live reader takes all later ones."""
    read: bool = False
    """True once all its messages have been read; they may not be settled yet."""


class CheckpointTracker:
    """The checkpoint of one partition.

    After an outage two readers share a partition (`split`): one reads the backlog, one the live
    windows. The checkpoint stays in the backlog until all of it is settled.
    """

    def __init__(self, position: StreamPosition | None) -> None:
        self._live = _ReadRange(position)
        self._saved = position
        self._backlog: _OutageBacklog | None = None

    def split(self, upto: StreamPosition) -> None:
        """Start a live reader after `upto`; the first reader continues with the backlog."""
        self._backlog, self._live = _OutageBacklog(self._live, upto), _ReadRange(upto)

    def finish_backlog(self) -> None:
        """Record that the whole backlog has been read."""
        if self._backlog is not None:
            self._backlog.read = True
        self._drop_finished_backlog()

    def record_read(self, position: StreamPosition, windows: int = 1) -> None:
        """Record the number of windows read at a position."""
        self._range_of(position).read(position, windows)

    def record_settled(self, position: StreamPosition, windows: int = 1) -> None:
        """Record that some windows of a position were analysed or skipped, and stored."""
        self._range_of(position).settle(position, windows)
        self._drop_finished_backlog()

    def unsaved_position(self) -> StreamPosition | None:
        """The checkpoint, if it has moved since `mark_saved`; else None."""
        position = (self._backlog.positions if self._backlog is not None else self._live).position
        return position if position != self._saved else None

    def mark_saved(self, position: StreamPosition) -> None:
        """Record that a position was stored."""
        self._saved = position

    def _range_of(self, position: StreamPosition) -> _ReadRange:
        backlog = self._backlog
        return backlog.positions if backlog is not None and position <= backlog.upto else self._live

    def _drop_finished_backlog(self) -> None:
        if self._backlog is not None and self._backlog.read and self._backlog.positions.settled:
            self._backlog = None
