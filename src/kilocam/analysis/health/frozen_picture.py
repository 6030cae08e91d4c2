"""Tells a frozen picture from a quiet scene.

A sensor has noise. So in two key frames of a quiet scene, almost no block with texture decodes to
exactly the same pixels, even if the encoder leaves the noise out. A frozen picture gives many such
blocks. It does not give only such blocks: the encoder varies its quantiser, and a running clock
changes the prediction of the blocks after it.
"""

from collections.abc import Iterable
from typing import NamedTuple

import numpy as np

from kilocam.analysis.detection.motion.motion_detection import Grey
from kilocam.analysis.detection.pixel_blocks import OVERLAY_ROWS, PixelBlocks

_COMPARED, _COMPARED_FROZEN = 4, 24
"""Earlier key frames that a new one is compared with: usually, and once the picture seems frozen.
One of them probably had the same quantiser."""
_MIN_CONTRAST = 14
_MIN_BLOCKS = 80
"""Least denominator of the share of equal blocks, because a few may be equal by chance."""
_FROZEN_SHARE, _HINT_SHARE = 0.15, 0.025
"""Shares of equal blocks. A frozen picture needs one key frame with the first, and another with the
second: it has few equal blocks while the quantiser changes."""
_FROZEN_US = 11_000_000
_LIVE_SHARE = 0.1
_MIN_MISSES = 4
"""Key frames in a row that must look live to end the fault, if nothing changes visibly."""
_LOOP_SHARE = 0.9
_VISIBLE_STEP = 14
_MAX_CHANGED_CELLS = 3
"""A coarse quantiser changes a few cells by nearly as many grey levels."""
_MAX_OVERLAY_CELLS = 250


class _KeyFrame(NamedTuple):
    at_us: int
    gop_us: int
    blocks: PixelBlocks


class FrozenPictureCheck:
    """Follows one camera."""

    __slots__ = ("_first_us", "_grey", "_has_match", "_hints", "_key_frames", "_misses", "_usual")

    def __init__(self) -> None:
        self._grey: Grey | None = None
        self._key_frames: list[_KeyFrame] = []
        self._first_us = self._hints = self._misses = 0
        self._has_match = False
        self._usual = 0.0
        """Share of equal blocks in live pictures: some, with little noise and a low bit rate."""

    @property
    def has_hints(self) -> bool:
        """Whether the last key frames have more equal blocks than live pictures."""
        return self._has_match or self._hints > 0

    def observe(
        self, at_us: int, gop_us: int, grey: Grey, blocks: PixelBlocks
    ) -> tuple[bool, int] | None:
        """Whether the picture is frozen and since when; None if that is not known yet."""
        before, self._grey = self._grey, grey
        has_changed = before is not None and _has_changed(before, grey)
        if has_changed:
            self._key_frames, self._has_match, self._misses = [], False, 0
        # Later pictures of a GOP may repeat its key frame, whatever the sensor gives.
        if not self._key_frames or self._key_frames[-1].gop_us != gop_us:
            self._add(_KeyFrame(at_us, gop_us, blocks))
        if has_changed:
            return False, at_us
        if self._misses >= _MIN_MISSES:
            self._has_match = False
            return False, self._key_frames[-_MIN_MISSES].at_us
        if self._has_match and self._hints > 1 and at_us - self._first_us >= _FROZEN_US:
            return True, self._first_us
        return None

    def _add(self, new: _KeyFrame) -> None:
        textured, equal = _compare(new.blocks, (each.blocks for each in self._key_frames))
        share = max(equal) / max(textured, _MIN_BLOCKS)
        is_repeated = max(equal) >= _LOOP_SHARE * textured
        if not self._has_match and is_repeated and equal[-1] < _LIVE_SHARE * textured:
            share = 0.0  # a film in a loop repeats an earlier picture, but not the last one
        if not self._has_match and share < _HINT_SHARE:
            self._first_us, self._hints = new.at_us, 0
        elif not self._has_match:
            self._first_us = max(self._first_us, self._key_frames[0].at_us)
        self._has_match |= share >= max(_FROZEN_SHARE, 4 * self._usual)
        if not self._has_match:
            self._usual += 0.05 * (share - self._usual)
        self._hints += share >= _HINT_SHARE
        is_live = self._key_frames and share < max(_LIVE_SHARE, 2 * self._usual)
        self._misses = self._misses + 1 if is_live else 0
        self._key_frames.append(new)
        del self._key_frames[: -(_COMPARED_FROZEN if self._has_match else _COMPARED)]


def _compare(new: PixelBlocks, earlier: Iterable[PixelBlocks]) -> tuple[int, list[int]]:
    """Count the textured blocks of `new`, and how many of them are equal in each earlier picture.

    Pictures of another size are left out. Without an earlier picture, the second result is `[0]`.
    """
    contrasts = np.frombuffer(new.contrasts, np.uint8)
    textured = contrasts >= max(_MIN_CONTRAST, int(contrasts.sum()) // contrasts.size)
    comparable = b"".join([each.digests for each in earlier if each.size == new.size])
    digests = np.frombuffer(comparable, np.uint64).reshape(-1, contrasts.size)
    equal = (digests == np.frombuffer(new.digests, np.uint64)) & textured
    return int(np.count_nonzero(textured)), equal.sum(axis=1).tolist() or [0]


def _has_changed(before: Grey, now: Grey) -> bool:
    """Whether more has changed than a clock at the top or the bottom."""
    changed = np.maximum(before, now) - np.minimum(before, now) >= _VISIBLE_STEP
    inner_count = np.count_nonzero(changed[OVERLAY_ROWS:-OVERLAY_ROWS])
    return bool(inner_count > _MAX_CHANGED_CELLS or np.count_nonzero(changed) > _MAX_OVERLAY_CELLS)
