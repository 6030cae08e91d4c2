"""Finds motion in the residual of one predicted frame, so that a key frame need not be decoded.

A predicted frame holds what has changed since the frame before it. Decoded without that frame it
gives the residual: flat grey, with sharp marks where something moves. It has a tenth of a key
frame's bytes, but does not show what stands still. So key frames are still decoded, at growing
intervals while the scene stays as it is. The objects found in them also test whether the residual
can be trusted. In a dim or very noisy picture an object's marks look like noise, and the residual
is not used.
"""

from collections.abc import Callable
from dataclasses import dataclass, replace
from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

from kilocam.analysis.detection.motion.motion_detection import HEIGHT, WIDTH, Grey
from kilocam.analysis.detection.motion.tolerance import NO_TOLERANCE, Tolerance
from kilocam.analysis.pictures import Picture
from kilocam.media.codecs.grey import shrink_plane

MIN_PIXELS = 1280 * 720
"""Cameras with smaller pictures use no residuals: their key frames cost hardly more."""
MAX_KEY_FRAME_INTERVAL_US = 60_000_000
MISS_DOUBT = 2
"""Doubt added for each object that the residual did not show. Each one that it shows subtracts
1."""
MAX_DOUBT = 8
"""The highest doubt, so that a camera can earn trust again."""
DISTRUST = 3
"""From this doubt on, residuals are not used. It takes two misses: one object may have stood
still."""
MAX_WASTED = 4
"""Residuals pause when this many more were wasted than have replaced a key frame. One is wasted if
the key frame is decoded after it and shows no change. It costs half as much as a key frame."""
PAUSE_US = 120_000_000
"""How long residuals are not used after too many were wasted."""
_GAIN = 8
"""The strengths of marks are stored in eighths of a grey level."""
_NOISE_RANK = WIDTH * HEIGHT * 3 // 4
_NOISE_FACTOR, _MIN_STRENGTH, _MAX_LIMIT = 1.5, 14, 48
_MIN_CONTRAST = 2 * _MIN_STRENGTH
"""Residuals are used only if the standard deviation of the key frame's cells is at least this. The
marks of a distant person are about as strong as that contrast."""
_CLUTTER_RANK, _CONTRAST_PER_CLUTTER = WIDTH * HEIGHT * 99 // 100, 3


class Marks(NamedTuple):
    """The traces of motion that one residual shows."""

    strengths: Grey
    """The strength of the marks in each cell of motion detection (`mark_strengths`)."""
    show_motion: bool
    are_clear: bool
    """The residual has so little noise that the marks of an object would stand out."""


@dataclass(frozen=True, slots=True, kw_only=True)
class ResidualState:
    """What is known of one camera to decide whether a residual may replace a key frame."""

    key_frame_us: int
    """Time of the last decoded key frame."""
    changed_us: int
    """Time of the last key frame with a change that no object explains, or else of the first
    one."""
    contrast: float = 0.0
    """Standard deviation of the cells of the last key frame."""
    pixel_count: int = 0
    """Number of pixels of the last key frame."""
    doubt: int = 0
    wasted: int = 0
    wasted_us: int = 0
    """Time of the last wasted residual."""
    restless: Tolerance = NO_TOLERANCE
    """For each cell, the strength of marks that proved harmless, such as those of leaves."""

    def find_marks(self, residual: NDArray[np.uint8]) -> Marks:
        """Measure the marks of a residual, and judge whether they show motion."""
        return self.judge(mark_strengths(residual))

    def judge(self, strengths: Grey) -> Marks:
        """Judge marks: motion needs two neighbouring cells that noise does not explain."""
        ranks = [_NOISE_RANK, _CLUTTER_RANK]
        noise, clutter = np.partition(strengths, ranks, axis=None)[ranks].tolist()
        marked = strengths > min(_MAX_LIMIT, int(_NOISE_FACTOR * noise) + _MIN_STRENGTH)
        marked &= self.restless.is_exceeded(strengths)
        has_pair = (marked[1:] & marked[:-1]).any() or (marked[:, 1:] & marked[:, :-1]).any()
        return Marks(strengths, bool(has_pair), _CONTRAST_PER_CLUTTER * clutter <= self.contrast)


class ResidualCheck:
    """Decides for one window whether its residual replaces the key frame, and learns from it.

    Args:
        state: from the camera's last analysis; None if its pictures are small or not known.
        find_marks: decodes the window's residual; gives None if there is none.
    """

    def __init__(
        self, state: ResidualState | None, find_marks: Callable[[ResidualState], Marks | None]
    ) -> None:
        self.state = state
        self._find_marks = find_marks
        self._marks: Marks | None = None

    def replaces_key_frame(self, at_us: int) -> bool:
        """Whether the residual is trusted, no key frame is due, and nothing moves."""
        state = self.state
        if state is None or state.doubt >= DISTRUST or state.contrast < _MIN_CONTRAST:
            return False
        if state.wasted >= MAX_WASTED and 0 <= at_us - state.wasted_us < PAUSE_US:
            return False
        interval_us = min(MAX_KEY_FRAME_INTERVAL_US, state.key_frame_us - state.changed_us)
        if not 0 < at_us - state.key_frame_us < interval_us:
            return False
        self._marks = self._find_marks(state)
        if self._marks is None or self._marks.show_motion or not self._marks.are_clear:
            return False
        if state.wasted:
            self.state = replace(state, wasted=state.wasted - 1)
        return True

    def learn(self, key_frame: Picture, grey: Grey, *, changed: bool, has_object: bool) -> None:
        """Record a key frame: whether it differs from the background, and by a moving object."""
        at_us, pixel_count = key_frame.at_us, key_frame.width * key_frame.height
        if pixel_count < MIN_PIXELS:
            self.state = None
            return
        state = self.state or ResidualState(key_frame_us=at_us, changed_us=at_us)
        restless = state.restless.faded(at_us, _MIN_STRENGTH)
        if self._marks is not None and self._marks.show_motion and not changed:
            restless = restless.raised(self._marks.strengths, at_us)
        if self._marks is not None and not changed:
            state = replace(state, wasted=min(MAX_WASTED, state.wasted + 1), wasted_us=at_us)
        changed_us = at_us if changed and not has_object else state.changed_us
        self.state = replace(
            state,
            key_frame_us=at_us,
            changed_us=changed_us,
            restless=restless,
            contrast=float(grey.std()),
            pixel_count=pixel_count,
        )

    def audit(self) -> None:
        """Adjust the doubt after an object came into a quiet scene: did the residual show it?"""
        if self.state is None or (marks := self._marks or self._find_marks(self.state)) is None:
            return
        doubt = self.state.doubt + (-1 if marks.show_motion else MISS_DOUBT)
        self.state = replace(self.state, doubt=min(MAX_DOUBT, max(0, doubt)))


def mark_strengths(residual: NDArray[np.uint8]) -> Grey:
    """For each cell, the mean step between nearby pixels.

    Brightness itself does not count, because a block that is coded without a reference is smeared
    over its neighbours.
    """
    left = np.ascontiguousarray(residual[::4, :-2:4])
    right = np.ascontiguousarray(residual[::4, 2::4])
    steps = np.maximum(left, right) - np.minimum(left, right)
    scaled = np.minimum(steps, 255 // _GAIN) * np.uint8(_GAIN)
    return shrink_plane(scaled, WIDTH, HEIGHT)
