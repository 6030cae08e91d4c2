"""Decides when a box is looked at, and turns the verdicts into spans of its states. Does no I/O.

All times are those of the footage, so nothing is extended while no picture comes.
"""

from collections import deque
from collections.abc import Sequence
from dataclasses import dataclass, replace

import numpy as np

from kilocam.analysis.detection.motion.motion_detection import Grey, cells_under
from kilocam.analysis.enrichments.lasting_changes.detector import (
    MIN_STEP,
    SETTLE_US,
    LastingChange,
    LastingChangeDetector,
)
from kilocam.core import MINUTE_US, SECOND_US, CameraKey
from kilocam.events.kinds.state_boxes import (
    COVERED,
    NOT_ANALYSED,
    UNFAMILIAR,
    PresentState,
    StateBox,
)
from kilocam.events.visual_search.states.classifier import StateVerdict
from kilocam.events.visual_search.states.periods import MIN_GAP_US, StateSpan

SAVE_US = 30 * SECOND_US
PASSING_US = 10 * SECOND_US
"""Somebody who hides a box for longer makes its state unknown."""
MIN_CHECK_US, RESTLESS_CHECK_US, MAX_CHECK_US = 15 * SECOND_US, 90 * SECOND_US, 5 * MINUTE_US
"""Checks find changes that are slow or small, or never settle. Each one without news doubles the
time to the next, because leaves always differ."""
_MAX_LOOKS, _MAX_SPANS = 16, 256


@dataclass(frozen=True, slots=True, kw_only=True)
class BoxLook:
    """A picture that waits for its verdict."""

    at_us: int
    since_us: int
    """Since when the box has looked like this."""
    before_us: int
    """Until when it surely looked as before."""
    is_check: bool = False
    """Nothing says that it has settled, so another state needs a second look."""
    is_correction: bool = False


class BoxWatch:
    """One box while its camera is analysed without a break."""

    def __init__(self, key: CameraKey, box: StateBox) -> None:
        self.key, self.box = key, box
        self.looks = deque[BoxLook](maxlen=_MAX_LOOKS)
        self.first_us = self._at_us = self._visible_us = self._clear_us = self._looked_us = 0
        self.resumed_us = 0
        """The last picture that came so late that the recordings may have a gap before it."""
        self._cells = cells_under([box.box])
        self._looked_cells = np.zeros(int(self._cells.sum()), np.int16)
        self._check_us = MIN_CHECK_US
        self._needs_look = True
        self._was_hidden = self._is_covered = self._is_retaught = False
        self._unconfirmed: tuple[str | None, int] | None = None
        self._span: StateSpan | None = None
        self._ended = deque[StateSpan](maxlen=_MAX_SPANS)
        self._present = self._saved = PresentState(reason=NOT_ANALYSED)

    @property
    def is_due(self) -> bool:
        """Whether there is something to look at or to store."""
        present, saved = self._shown(), self._saved
        is_news = (present.state, present.reason) != (saved.state, saved.reason)
        is_old = self._at_us - max(saved.seen_us, self.first_us) >= SAVE_US
        return bool(self.looks or self._ended) or is_news or is_old

    def add_picture(
        self, grey: Grey, scene: LastingChangeDetector, changes: Sequence[LastingChange]
    ) -> None:
        """Follow the picture that the detector has just had."""
        if scene.at_us - self._at_us >= MIN_GAP_US:
            self.resumed_us = scene.at_us
        at_us = self._at_us = scene.at_us
        if not self.first_us:
            self.first_us = self._visible_us = self._looked_us = at_us
        own = [each.since_us for each in changes if (each.cells & self._cells).any()]
        if scene.is_hidden(self.box.box):
            self._is_covered = at_us - self._visible_us >= PASSING_US and self._was_hidden
            self._needs_look |= self._is_covered or bool(own)
            self._was_hidden = True
            return
        self._visible_us, self._was_hidden = at_us, False
        cells, is_settled = grey[self._cells].astype(np.int16), scene.is_settled(self.box.box)
        has_changed = bool(np.abs(cells - self._looked_cells).max() > MIN_STEP)
        if own or self._is_look_due(is_settled=is_settled, has_changed=has_changed):
            look = BoxLook(
                at_us=at_us,
                since_us=max(own, default=at_us),
                before_us=self._clear_us,
                is_check=not (is_settled and (own or self._needs_look)),
                is_correction=self._is_retaught and not own,
            )
            self.looks.append(look)
            self._looked_us, self._looked_cells = at_us, cells
            self._needs_look = self._is_covered = self._is_retaught = False
        if is_settled and not self._needs_look:
            self._clear_us = at_us

    def _is_look_due(self, *, is_settled: bool, has_changed: bool) -> bool:
        waited_us = self._at_us - self._looked_us
        if self._unconfirmed or (self._needs_look and is_settled):
            return waited_us >= SETTLE_US
        if not is_settled:  # most such changes settle in a moment
            waited_us = min(waited_us, self._at_us - self._clear_us)
            return waited_us >= min(self._check_us, RESTLESS_CHECK_US)
        return waited_us >= (self._check_us if has_changed else MAX_CHECK_US)

    def teach(self, box: StateBox) -> None:
        """Look again with new examples."""
        self.box, at_us = box, self._clear_us
        if at_us == self._at_us > 0 and not self.looks:
            self.looks.append(
                BoxLook(at_us=at_us, since_us=at_us, before_us=at_us, is_correction=True)
            )
        else:
            self._needs_look = self._is_retaught = True

    def add_verdict(self, look: BoxLook, verdict: StateVerdict) -> None:
        """Apply the verdict on the oldest look."""
        state, since_us = verdict.state, look.since_us
        earlier, self._unconfirmed = self._unconfirmed, None
        if self._span and earlier is None:
            self._extend(min(look.before_us, since_us - 1))
        is_same = (state or "") == self._present.state and (
            state or self._present.reason == UNFAMILIAR
        )
        if look.is_check:
            self._check_us = min(2 * self._check_us, MAX_CHECK_US)
            if not is_same and earlier is None:
                self._unconfirmed = state, since_us
                return
            if not is_same and earlier is not None:
                self._needs_look |= state != earlier[0]  # it has changed between the two
                state, since_us = state if state == earlier[0] else None, earlier[1]
        if state is None:
            self._end_span(PresentState(reason=UNFAMILIAR, since_us=since_us))
            return
        if not is_same:
            self._check_us = MIN_CHECK_US
        self._end_span(PresentState(state=state, since_us=since_us))
        self._span = StateSpan(
            state=state,
            start_us=since_us,
            end_us=look.at_us,
            score=verdict.score,
            is_correction=look.is_correction,
        )

    def suspend(self, reason: str) -> None:
        """The box cannot be read now; it is tried again after `MIN_CHECK_US`."""
        self.looks.clear()
        self._end_span(PresentState(reason=reason, since_us=self._at_us))
        self._needs_look, self._unconfirmed = True, None
        self._looked_us = self._at_us + MIN_CHECK_US - SETTLE_US

    def results(self) -> tuple[list[StateSpan], PresentState]:
        """What is to be stored."""
        if not (self.looks or self._unconfirmed):
            self._extend(self._clear_us)
        return [*self._ended, *filter(None, [self._span])], self._shown()

    def mark_saved(self, present: PresentState) -> None:
        """Note that the last `results` are stored."""
        self._ended.clear()
        self._saved = present
        if self._span:
            self._span = replace(self._span, start_us=self._span.end_us)

    def _shown(self) -> PresentState:
        if self._is_covered and self._present.reason in ("", UNFAMILIAR, NOT_ANALYSED):
            return PresentState(reason=COVERED, since_us=self._visible_us, seen_us=self._at_us)
        return replace(self._present, seen_us=self._at_us)

    def _extend(self, end_us: int) -> None:
        if self._span and end_us > self._span.end_us:
            self._span = replace(self._span, end_us=end_us)

    def _end_span(self, present: PresentState) -> None:
        self._ended.extend(filter(None, [self._span]))
        self._span = None
        if (present.state, present.reason) != (self._present.state, self._present.reason):
            self._present = present
