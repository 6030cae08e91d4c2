"""Tells a frozen picture from a quiet scene.

A sensor has noise. So in two key frames of a quiet scene, almost no block with texture decodes to
exactly the same pixels, even if the encoder leaves the noise out. A frozen picture gives many such
blocks. It does not give only such blocks: the encoder varies its quantiser, and a running clock
changes the prediction of the blocks after it.
"""

from collections import deque
from typing import NamedTuple

import numpy as np

from kilocam.analysis.detection.motion_detection import Grey
from kilocam.analysis.detection.pixel_blocks import OVERLAY_ROWS, PixelBlocks

_COMPARED = 4
"""Earlier key frames; one of them probably had the same quantiser."""
_MIN_CONTRAST = 14
_MIN_BLOCKS = 16
_EQUAL_SHARE = 0.2
_FROZEN_US = 15_000_000
_MIN_MATCHES = 2
_THAWED_US = 120_000_000
"""Without a visible change, it takes this long without equal blocks to end the fault."""
_VISIBLE_STEP = 8
_MAX_CHANGED_CELLS = 2
_MAX_OVERLAY_CELLS = 250


class _KeyFrame(NamedTuple):
    at_us: int
    gop_us: int
    blocks: PixelBlocks


class FrozenPictureCheck:
    """Follows one camera."""

    __slots__ = ("_first_us", "_grey", "_key_frames", "_last_us", "_matches")

    def __init__(self) -> None:
        self._grey: Grey | None = None
        self._key_frames: deque[_KeyFrame] = deque(maxlen=_COMPARED)
        self._first_us = self._last_us = self._matches = 0

    def observe(
        self, at_us: int, gop_us: int, grey: Grey, blocks: PixelBlocks
    ) -> tuple[bool, int] | None:
        """Whether the picture is frozen and since when; None if that is not known yet."""
        before, self._grey = self._grey, grey
        if before is None:
            self._last_us = at_us
        elif _has_changed(before, grey):
            self._key_frames.clear()
            self._key_frames.append(_KeyFrame(at_us, gop_us, blocks))
            self._matches, self._last_us = 0, at_us
            return False, at_us
        # Later pictures of a GOP may repeat its key frame, whatever the sensor gives.
        if not self._key_frames or self._key_frames[-1].gop_us != gop_us:
            self._compare(_KeyFrame(at_us, gop_us, blocks))
        if at_us - self._last_us >= _THAWED_US:
            self._matches = 0
            return False, self._last_us
        if self._matches >= _MIN_MATCHES and at_us - self._first_us >= _FROZEN_US:
            return True, self._first_us
        return None

    def _compare(self, new: _KeyFrame) -> None:
        contrasts = np.frombuffer(new.blocks.contrasts, np.uint8)
        textured = contrasts >= max(_MIN_CONTRAST, int(contrasts.sum()) // contrasts.size)
        count = np.count_nonzero(textured)
        digests = np.frombuffer(new.blocks.digests, np.uint64)
        for old in self._key_frames if count >= _MIN_BLOCKS else ():
            if old.blocks.size != new.blocks.size:
                continue
            equal = np.frombuffer(old.blocks.digests, np.uint64) == digests
            if np.count_nonzero(equal & textured) >= _EQUAL_SHARE * count:
                if not self._matches:
                    self._first_us = old.at_us
                self._matches, self._last_us = self._matches + 1, new.at_us
                break
        self._key_frames.append(new)


def _has_changed(before: Grey, now: Grey) -> bool:
    """Whether more has changed than a clock at the top or the bottom."""
    changed = np.maximum(before, now) - np.minimum(before, now) >= _VISIBLE_STEP
    inside = np.count_nonzero(changed[OVERLAY_ROWS:-OVERLAY_ROWS])
    return bool(inside > _MAX_CHANGED_CELLS or np.count_nonzero(changed) > _MAX_OVERLAY_CELLS)
