"""Remembers which events an output may have sent, so that no withdrawal tells of a hidden one.

A withdrawn event has no place any more that could be compared with masks.
"""

import math
from collections import OrderedDict
from collections.abc import Iterable

from kilocam.core import now_us
from kilocam.events import ChangeCursor, Event, WithdrawnEvent

MAX_SENT = 10_000


class SentEvents:
    """It is in memory only. In doubt it says nothing, because a receiver must delete its copy."""

    def __init__(self) -> None:
        self._starts_us = OrderedDict[str, int]()
        self._read_until: ChangeCursor | None = None
        self._complete_after_us = math.inf
        """It has all sent events that began after this time."""

    def begin(self, cursor: ChangeCursor) -> None:
        """Note that the output is new, and starts at this cursor."""
        if self._read_until is None:
            self._read_until, self._complete_after_us = cursor, -math.inf

    def add(self, after: ChangeCursor, until: ChangeCursor, sent: Iterable[Event]) -> None:
        """Note the events that are sent of the changes between two cursors."""
        if self._read_until is None or after > self._read_until:  # another process has sent some
            self._complete_after_us = now_us()
        self._read_until = max(until, self._read_until or until)
        for event in sent:
            self._starts_us[event.id] = event.start_us
            self._starts_us.move_to_end(event.id)
        while len(self._starts_us) > MAX_SENT:
            _, start_us = self._starts_us.popitem(last=False)
            self._complete_after_us = max(self._complete_after_us, start_us)

    def was_sent(self, event: WithdrawnEvent) -> bool | None:
        """Whether the receiver may have the event; None if that is unknown."""
        if event.id in self._starts_us:
            return True
        return False if event.start_us > self._complete_after_us else None
