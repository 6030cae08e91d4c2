"""Runs many players on time with a single timer.

The wheel has slots of 5 ms. A tick costs one list per slot and one call per due player.
"""

import asyncio
import time
from typing import Protocol

SLOT_S = 0.005
_MANY_MEMBERS, _CROWDED_TICK_S = 500, 0.02
"""With more members the wheel ticks less often, as each tick takes the CPU's cache from the
programs beside it. A tick runs all slots that are due."""
_SLOTS = 2048
"""A power of two. Players due after the last slot run early and return their time again."""


class TimerMember(Protocol):
    """An object that is called repeatedly."""

    def turn(self, now: float) -> float | None:
        """Do the due work; return the next time (monotonic seconds), or `None` to stop."""


class TimerWheel:
    """Calls `turn` of each member when it is due, with a resolution of 5 ms."""

    def __init__(self, loop: asyncio.AbstractEventLoop) -> None:
        self._loop = loop
        self._slots: list[list[TimerMember]] = [[] for _ in range(_SLOTS)]
        self._at = 0
        """Number of the next slot."""
        self._members = 0
        self._timer: asyncio.TimerHandle | None = None
        self.worst_late_s = 0.0
        """Longest delay of a slot."""

    def add(self, member: TimerMember, due: float) -> None:
        """Call `member` at `due`."""
        if self._timer is None:
            self._at = int(time.monotonic() / SLOT_S)
            self._timer = self._loop.call_later(SLOT_S, self._tick)
        self._members += 1
        self._place(member, due)

    def close(self) -> None:
        """Stop all calls."""
        if self._timer is not None:
            self._timer.cancel()

    def _place(self, member: TimerMember, due: float) -> None:
        slot, at = int(due / SLOT_S) + 1, self._at
        if not at <= slot < at + _SLOTS:
            slot = at if slot < at else at + _SLOTS - 1
        self._slots[slot % _SLOTS].append(member)

    def _tick(self) -> None:
        now = time.monotonic()
        until = int(now / SLOT_S)
        self.worst_late_s = max(self.worst_late_s, now - self._at * SLOT_S)
        while self._at <= until:
            slot = self._at % _SLOTS
            due, self._slots[slot] = self._slots[slot], []
            self._at += 1
            for member in due:
                again = member.turn(now)
                if again is None:
                    self._members -= 1
                else:
                    self._place(member, again)
        tick_s = _CROWDED_TICK_S if self._members > _MANY_MEMBERS else SLOT_S
        self._timer = self._loop.call_later(tick_s, self._tick) if self._members else None
