"""The views that one camera has had. Pure: callers pass the time in.

A view is a number. Each turn leads to a new number, unless the camera's position or a preset shows
that an earlier view is back. A mask fits the view that the camera had when the mask was saved.
"""

from bisect import bisect_right
from collections.abc import Collection, Sequence
from itertools import pairwise
from operator import itemgetter
from typing import NamedTuple, Self

from kilocam.core import SECOND_US
from kilocam.core.types.turned_away import OPEN_END_US, TimeRanges
from kilocam.fleet.documents import Document

MOVING = -1
"""The view of a camera on its way. No mask fits it."""
HOME = ""
"""The home position, among the tokens of presets."""
TRAVEL_US = 8 * SECOND_US
"""The time that a camera is assumed to need to reach a preset, if it does not report its
position."""
MAX_CHANGES = 2000
_CLOCK_MARGIN_US = SECOND_US
_START_US = 2 * SECOND_US
"""A camera may still be starting or braking for this time after the end of a command."""
_SHIFT_MARGIN_US = 10 * SECOND_US
"""A shifted picture is dated when it is steady again, and the shift began earlier."""
_SAME_TURN_US = 60 * SECOND_US
_SAME_ANGLE, _SAME_ZOOM = 0.004, 0.01
"""In ONVIF's generic units: under a degree, and a hundredth of the lens's range."""


class Position(NamedTuple):
    """Where a camera says that it points; None for an axis that it does not report."""

    pan: float | None = None
    tilt: float | None = None
    zoom: float | None = None

    def is_near(self, other: Position | None) -> bool:
        """Whether both are the same, as exactly as motors repeat a position."""
        limits = _SAME_ANGLE, _SAME_ANGLE, _SAME_ZOOM
        return other is not None and all(
            a is b if a is None or b is None else abs(a - b) <= limit
            for a, b, limit in zip(self, other, limits, strict=True)
        )


class WayBack(NamedTuple):
    """When a camera returns from a visit to a preset, and where to."""

    at_us: int
    preset: str | None
    position: Position | None


class ViewHistory(Document):
    """The views of the camera `id`. It stays when the camera is removed, as its masks do."""

    KIND = "view history"
    MAX_COUNT = 1_000_000

    changes: tuple[tuple[int, int], ...] = ()
    """From when the camera has which view, after view 0. The last time may lie ahead."""
    last_number: int = 0
    confirmed: tuple[tuple[int, int], ...] = ()
    """When an operator has said that the masks of that moment fit which view."""
    presets: dict[str, int] = {}  # noqa: RUF012 - pydantic copies it
    positions: dict[int, Position] = {}  # noqa: RUF012 - pydantic copies it
    position: Position | None = None
    position_us: int = 0
    """When the camera was last known to have `position`."""
    has_positions: bool = False
    """Whether its position has ever changed. Some cameras always report the same one."""
    busy_until_us: int = 0
    is_arriving: bool = False
    """Whether the position after the last turn is not known yet."""
    before_shift: int | None = None
    """The view before the picture shifted, while the fault `moved` lasts."""
    way_back: WayBack | None = None
    site_masks_us: tuple[int, ...] | None = None
    """At a central server: when the site saved the masks of which this server has copies."""

    @property
    def view(self) -> int:
        """The view that the camera has, or to which it is on its way."""
        return self.changes[-1][1] if self.changes else 0

    @property
    def arrived_us(self) -> int:
        """When the camera got `view`, or will get it; 0 if it was never turned."""
        return self.changes[-1][0] if self.changes else 0

    @property
    def preset(self) -> str | None:
        """A preset that is known to lead to `view`."""
        return next((token for token, view in self.presets.items() if view == self.view), None)

    def turned_away(self, masks_us: Collection[int]) -> TimeRanges:
        """The times at which any of the masks that were saved at `masks_us` did not fit."""
        if not masks_us:
            return ()
        fitting = self._fitting_views(masks_us)
        times: list[tuple[int, int]] = []
        for (start_us, view), (end_us, _) in pairwise([(0, 0), *self.changes, (OPEN_END_US, 0)]):
            if view not in fitting and start_us < end_us:
                is_joined = times and times[-1][1] == start_us
                times.append((times.pop()[0] if is_joined else start_us, end_us))
        return tuple(times)

    def fits(self, masks_us: Collection[int]) -> bool:
        """Whether there are masks, and all of them fit `view`."""
        return bool(masks_us) and self.view in self._fitting_views(masks_us)

    def turn(self, now_us: int, move_us: int | None) -> Self:
        """Kilocam is about to send a move of this length, or (None) the way to a position."""
        busy_until_us = now_us + (move_us or 0) + _START_US
        arrival_us = now_us + TRAVEL_US if move_us is None else busy_until_us
        return self._leave(now_us, arrival_us).replace(
            busy_until_us=busy_until_us, is_arriving=True, before_shift=None
        )

    def head_for(self, preset: str) -> Self:
        """The camera has accepted the last `turn`, which leads to a preset."""
        view = self.presets.get(preset)
        # A preset can be changed elsewhere, so a position is the better proof.
        if view is None or (self.has_positions and view in self.positions):
            return self.with_preset(preset)
        return self._arrive(self.changes[-1][0], view)

    def with_preset(self, preset: str) -> Self:
        """A preset leads to `view`."""
        return self.replace(presets={**self.presets, preset: self.view})

    def without_preset(self, preset: str) -> Self:
        """A preset was removed, and its token may be used again."""
        return self.replace(presets={k: v for k, v in self.presets.items() if k != preset})

    def report(
        self, position: Position, now_us: int, *, left_us: int | None, is_steady: bool
    ) -> Self:
        """The camera has reported its position.

        Args:
            position: where it points.
            now_us: the time.
            left_us: if the reader has seen it move, when it was last at the earlier position.
            is_steady: whether the reading before this one was the same.
        """
        if self.position is None and left_us is None:
            known = {} if self.is_arriving else {self.view: position}
            return self.replace(position=position, position_us=now_us, positions=known)
        if left_us is not None or not position.is_near(self.position):
            moved = self._leave(left_us or self.position_us, now_us + TRAVEL_US)
            if self.is_arriving and self.view not in self.positions:  # still the same turn
                moved = moved._arrive(now_us + TRAVEL_US, self.view)
            return moved.replace(
                position=position,
                position_us=now_us,
                has_positions=True,
                is_arriving=True,
                before_shift=None,
            )
        if not (self.is_arriving and is_steady):
            return self if self.is_arriving else self.replace(position_us=now_us)
        # Some cameras report their old position until they have arrived.
        has_moved = self.has_positions and self.position_us > self._left_us + _CLOCK_MARGIN_US
        if now_us < (self.busy_until_us if has_moved else self.changes[-1][0]):
            return self
        return self._settle(position, now_us).replace(is_arriving=False, position_us=now_us)

    def shift(self, since_us: int) -> Self:
        """The picture has shown another view since then, which is the fault `moved`."""
        is_reported = self.has_positions and self.changes[-1][0] > since_us - _SAME_TURN_US
        if self.before_shift is not None or is_reported or self.busy_until_us > since_us:
            return self
        return self._leave(since_us - _SHIFT_MARGIN_US, since_us).replace(before_shift=self.view)

    def end_shift(self, at_us: int, view_since_us: int) -> Self:
        """The fault `moved` is over, and the picture is one that has been usual since some time.

        If that is not before the shift, the new view has only become the usual one.
        """
        if self.before_shift is None:
            return self
        if 0 < view_since_us < self._left_us:
            back = max(at_us, self.changes[-1][0]), self.before_shift
            return self.replace(changes=(*self.changes, back), before_shift=None)
        # The whole camera has moved, so its positions and presets show other views now.
        positions = {self.view: self.position} if self.position else {}
        return self.replace(before_shift=None, positions=positions, presets={})

    def confirm(self, now_us: int) -> Self:
        """The present masks fit `view`."""
        others = (each for each in self.confirmed if each[1] != self.view)
        return self.replace(confirmed=(*others, (now_us, self.view)))

    def follow_site(
        self,
        changes: Sequence[tuple[int, int]],
        confirmed: Sequence[tuple[int, int]],
        masks_us: Sequence[int],
    ) -> Self:
        """At a central server: the camera's site has reported its history.

        A site that has lost its database no longer knows earlier turns. Their times stay hidden.
        """
        first_us = changes[0][0] if changes else OPEN_END_US
        if lost := [at_us for at_us, _ in self.changes if at_us < first_us]:
            changes = (lost[0], MOVING), (lost[-1], 0), *changes
        return self.replace(changes=changes, confirmed=confirmed, site_masks_us=masks_us)

    def arrived_for(self, masks_us: Collection[int]) -> Self:
        """A mask that was saved on the way shows that the camera had arrived by then.

        Otherwise the next turn would continue that way, and the mask would count for its end.
        """
        if not self.changes or self.changes[-2][1] != MOVING:
            return self
        left_us, arrival_us = self._left_us + _CLOCK_MARGIN_US, self.changes[-1][0]
        on_the_way = [each for each in masks_us if left_us < each < arrival_us]
        return self._arrive(min(on_the_way), self.view) if on_the_way else self

    def shortened(self, masks_us: Collection[int]) -> Self:
        """Within `MAX_CHANGES`: the shortest of the older stays count as moves, and are hidden."""
        changes = list(self.changes)
        while len(changes) > MAX_CHANGES:
            drawn = {self._stay_at(changes, each) for each in masks_us}
            stays = (n for n in range(MAX_CHANGES // 2) if changes[n][1] != MOVING)
            index = min(set(stays) - drawn, key=lambda n: changes[n + 1][0] - changes[n][0])
            changes[index] = changes[index][0], MOVING
            changes = [b for a, b in pairwise([(0, 0), *changes]) if not a[1] == b[1] == MOVING]
        views = {0, *(view for _, view in changes)}
        return self.replace(
            changes=changes,
            positions={view: at for view, at in self.positions.items() if view in views},
            confirmed=[each for each in self.confirmed if each[1] in views],
        )

    @property
    def _left_us(self) -> int:
        return self.changes[-2][0]

    def _fitting_views(self, masks_us: Collection[int]) -> set[int]:
        def of_mask(saved_us: int) -> set[int]:
            confirmed = {view for at_us, view in self.confirmed if at_us >= saved_us}
            index = self._stay_at(self.changes, saved_us)
            if index < 0:
                return {0, *confirmed}
            # A site does not know the masks of its central server when it shortens the history.
            is_old = len(self.changes) - index >= MAX_CHANGES // 2
            is_lost = is_old and saved_us < self.changes[index][0]
            return confirmed if is_lost else {self.changes[index][1], *confirmed}

        return set.intersection(*map(of_mask, masks_us))

    @staticmethod
    def _stay_at(changes: Sequence[tuple[int, int]], at_us: int) -> int:
        """The index of the view at a moment, or of the one after a move; -1 before all."""
        index = bisect_right(changes, at_us, key=itemgetter(0)) - 1
        is_moving = index >= 0 and changes[index][1] == MOVING
        # A mask from the margin before a move was drawn before that move.
        if is_moving and at_us <= changes[index][0] + _CLOCK_MARGIN_US:
            return index - 1
        return index + is_moving

    def _leave(self, left_us: int, arrival_us: int) -> Self:
        """On the way to a new view."""
        changes = [each for each in self.changes if each[0] < left_us]
        if not changes or changes[-1][1] != MOVING:
            stay_us = changes[-1][0] if changes else 0
            changes.append((max(stay_us, left_us - _CLOCK_MARGIN_US), MOVING))
        number = self.last_number + 1
        return self.replace(changes=(*changes, (arrival_us, number)), last_number=number)

    def _arrive(self, at_us: int, view: int) -> Self:
        return self.replace(changes=(*self.changes[:-1], (at_us, view)))

    def _settle(self, position: Position, now_us: int) -> Self:
        if not self.has_positions:
            return self
        known = (view for view, at in self.positions.items() if position.is_near(at))
        is_new = self.view not in self.positions
        view = next(known, self.view if is_new else self.last_number + 1)
        same = {self.view: view} if is_new else {}  # two numbers have turned out to be one view
        arrived = self._arrive(min(now_us, self.changes[-1][0]), view)
        return self.replace(
            last_number=max(view, self.last_number),
            changes=[(at_us, same.get(each, each)) for at_us, each in arrived.changes],
            confirmed=[(at_us, same.get(each, each)) for at_us, each in self.confirmed],
            positions={view: position, **self.positions},
            presets={token: same.get(each, each) for token, each in self.presets.items()},
        )
