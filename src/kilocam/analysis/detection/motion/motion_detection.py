"""Motion detection by background subtraction: compares a key frame with the camera's usual scene.

A reduced grey picture is compared cell by cell with a learnt mean and its learnt noise. Brightness
and contrast of the whole picture are fitted first, so that exposure, clouds or distant lamps cause
no change. The background is a small value that is passed from analysis to analysis. Changed cells
are learnt slowly. If the detector finds no object there (such as infra-red light), they are learnt
at the normal speed, or at once if somebody has left the place (`left_places.py`).
"""

import math
from collections.abc import Iterable
from dataclasses import dataclass
from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

from kilocam.analysis.detection.motion.tolerance import NO_TOLERANCE, Tolerance
from kilocam.analysis.pictures import box_slices
from kilocam.core.types.geometry import Box

WIDTH, HEIGHT = 96, 54
LEARN_US = 30_000_000
"""Time constant with which the background follows the picture in unchanged cells."""
ABSORB_US = 180_000_000
"""Time constant with which the background follows changed cells: a parked car joins it in
minutes."""
MAX_CHANGED_US = 6_000_000
"""Changed cells are learnt for at most this time in one step, even if the last picture is a minute
old. The change may have only just begun."""
NOISE_FLOOR = 1.5
"""The least noise of a cell in grey levels; the codec's quantisation changes it by this much."""
SIGMAS = 4.0
MIN_STEP = 6.0
"""Smallest change in grey levels, even if the sensor has no noise."""
MIN_CELLS = 5
NEIGHBOURS = 3
"""A changed cell counts only with this many changed cells in its 3x3 block, itself included."""
NEW_SCENE = 0.6
"""If a larger share of the cells differs, the camera has turned or switched to infra-red. The
background is then replaced."""
_FIXED = np.float32(256)

Grey = NDArray[np.uint8]
Cells = NDArray[np.float32]
Mask = NDArray[np.bool_]


class RecentMotion(NamedTuple):
    """What has moved lately (`recent_motion.py`)."""

    at_us: int
    restless: bytes = b""
    """For each cell, the share of the time in which it has moved, as a float of 16 bits."""
    grey: bytes = b""
    """The cells of a picture of a moment ago; empty if the last picture matched the background."""
    grey_us: int = 0
    upset_us: int = 0
    """Time of the last picture in which most cells differed from the background."""
    detected_us: int = 0
    """Time of the last picture that the detector got."""

    @property
    def picture(self) -> Grey:
        """`grey` as an array of `HEIGHT` x `WIDTH` cells."""
        return np.frombuffer(self.grey, np.uint8).reshape(HEIGHT, WIDTH)


class Background(NamedTuple):
    """The usual scene of a camera; small, because it is pickled with each task."""

    at_us: int
    cells: bytes
    """Mean and noise of each cell as 8.8 fixed point: 2 x `HEIGHT` x `WIDTH` values of 16 bits."""
    recent: RecentMotion | None = None
    explained: Tolerance = NO_TOLERANCE
    """For each cell, the difference that proved harmless, as of leaves (`explained_motion.py`)."""


@dataclass(frozen=True, slots=True, kw_only=True)
class SceneChange:
    """Difference between a picture and the background."""

    changed: bool
    share: float
    """Share of the picture that differs."""
    box: Box | None
    """Box around all changed cells, as fractions (x, y, w, h); None if nothing differs."""
    changed_cells: Mask | None = None
    """Changed cells; None if none or all differ."""


WHOLE_SCENE_CHANGED = SceneChange(changed=True, share=1.0, box=(0.0, 0.0, 1.0, 1.0))
NO_CHANGE = SceneChange(changed=False, share=0.0, box=None)


def detect_motion(
    background: Background | None, grey: Grey, at_us: int
) -> tuple[SceneChange, Background]:
    """Compare a `HEIGHT` x `WIDTH` picture with the background; returns the next background.

    A picture older than the background is compared but not learnt. The first picture of a camera
    shows no change; the first of a new scene is a change of the whole picture.
    """
    if background is None:
        return NO_CHANGE, _new_background(grey, at_us)
    elapsed = at_us - background.at_us
    now, mean, noise = as_floats(background.cells, grey)
    fitted = fit_light(mean, now)
    step = now - fitted
    mask = without_speckles(np.abs(step) > np.maximum(SIGMAS * noise, MIN_STEP))
    count = int(np.count_nonzero(mask))
    share = count / mask.size
    if share > NEW_SCENE:
        return WHOLE_SCENE_CHANGED, _new_background(grey, max(at_us, background.at_us))
    box = _bounding_box(mask) if count else None
    change = SceneChange(changed=count >= MIN_CELLS, share=share, box=box, changed_cells=mask)
    if elapsed <= 0:
        return change, background
    cells = _learn_cells(fitted, step, noise, elapsed, slow=mask, changed=mask)
    return change, Background(at_us, cells)


def absorb_change(
    background: Background, grey: Grey, at_us: int, differs: Mask, objects: Iterable[Box]
) -> Background:
    """Learn the changed cells (`differs`) at the normal speed, except under `objects`.

    Changed cells keep their noise.
    """
    elapsed = at_us - background.at_us
    if elapsed <= 0:
        return background
    now, mean, noise = as_floats(background.cells, grey)
    fitted = fit_light(mean, now)
    object_cells = differs & cells_under(objects)
    cells = _learn_cells(fitted, now - fitted, noise, elapsed, slow=object_cells, changed=differs)
    return Background(at_us, cells)


def _learn_cells(
    fitted: Cells, step: Cells, noise: Cells, elapsed_us: int, *, slow: Mask, changed: Mask
) -> bytes:
    """Move the background towards a picture, and return it in the form of `Background.cells`.

    Args:
        fitted: the background in the light of the picture.
        step: the picture minus `fitted`.
        noise: the noise of the background.
        elapsed_us: time since the background last learnt.
        slow: cells that learn with `ABSORB_US` instead of `LEARN_US`.
        changed: cells that keep their noise.
    """
    slow_rate = np.float32(1 - math.exp(-min(elapsed_us, MAX_CHANGED_US) / ABSORB_US))
    rate = np.float32(1 - math.exp(-elapsed_us / LEARN_US))
    next_mean = fitted + np.where(slow, slow_rate, rate) * step
    next_noise = np.where(changed, noise, noise + rate * (np.abs(step) - noise))
    return pack_cells(next_mean, next_noise)


def background_picture(background: Background) -> Grey:
    """The usual scene as a picture."""
    mean = np.frombuffer(background.cells, np.uint16, HEIGHT * WIDTH).reshape(HEIGHT, WIDTH)
    return (mean >> 8).astype(np.uint8)


def as_floats(cells: bytes, grey: Grey) -> tuple[Cells, Cells, Cells]:
    """Convert a picture and a background's cells to float arrays: picture, mean and noise."""
    now = grey.astype(np.float32)
    stored = np.frombuffer(cells, np.uint16).reshape(2, HEIGHT, WIDTH)
    mean, noise = stored.astype(np.float32) / _FIXED
    return now, mean, noise


def cells_under(boxes: Iterable[Box]) -> Mask:
    """Cells under any of the boxes."""
    covered = np.zeros((HEIGHT, WIDTH), dtype=np.bool_)
    for box in boxes:
        covered[box_slices(box, WIDTH, HEIGHT)] = True
    return covered


def share_under(cells: Mask, box: Box) -> float:
    """The share of the cells under a box that are set."""
    under = cells[box_slices(box, WIDTH, HEIGHT)]
    return np.count_nonzero(under) / max(1, under.size)


def _new_background(grey: Grey, at_us: int) -> Background:
    now = grey.astype(np.float32)
    return Background(at_us, pack_cells(now, np.full_like(now, NOISE_FLOOR)))


def pack_cells(mean: Cells, noise: Cells) -> bytes:
    """Encode the mean and noise of each cell as the bytes of `Background.cells`."""
    cells = np.stack((mean, np.maximum(noise, NOISE_FLOOR)))
    scaled: Cells = np.clip(cells * _FIXED + np.float32(0.5), 0, 65535)
    return scaled.astype(np.uint16).tobytes()


def fit_light(mean: Cells, now: Cells) -> Cells:
    """Fit gain and offset of the background to a picture by trimmed least squares."""
    middle = _median(mean)
    x, y = mean - middle, now - middle
    fitted: Cells = x + _median(y)
    # With 64 bits the sums are exact, and so do not depend on their order.
    wide_x, wide_y = x.astype(np.float64), y.astype(np.float64)
    for _ in range(2):
        deviation = np.abs(y - fitted)
        inside = (deviation <= max(_median(deviation) * 3, 2.0)).astype(np.float64)
        # Inner products take a tenth of the time of selecting cells.
        count = float(inside.sum())
        chosen = wide_x * inside
        x_mean, y_mean = float(chosen.sum()) / count, float(np.vdot(inside, wide_y)) / count
        spread = float(np.vdot(chosen, wide_x)) / count - x_mean * x_mean
        gain = float(np.vdot(chosen, wide_y)) / count - x_mean * y_mean
        gain = min(max(gain / spread, 0.4), 2.5) if spread > 4 else 1.0
        fitted = x * np.float32(gain) + np.float32(y_mean - gain * x_mean)
    return fitted + np.float32(middle)


def _median(cells: Cells) -> float:
    """The upper median; numpy's own function takes three times as long."""
    middle = cells.size // 2
    return float(np.partition(cells, middle, axis=None)[middle])


def without_speckles(mask: Mask) -> Mask:
    """Remove isolated cells: noise changes single cells, objects change groups."""
    if np.count_nonzero(mask) < NEIGHBOURS:
        return np.zeros_like(mask)
    height, width = mask.shape
    padded = np.zeros((height + 2, width + 2), np.uint8)
    padded[1:-1, 1:-1] = mask
    rows = padded[:-2] + padded[1:-1] + padded[2:]
    around: NDArray[np.uint8] = rows[:, :-2] + rows[:, 1:-1] + rows[:, 2:]
    return mask & (around >= NEIGHBOURS)


def _bounding_box(mask: Mask) -> Box:
    rows, columns = np.flatnonzero(mask.any(axis=1)), np.flatnonzero(mask.any(axis=0))
    height, width = mask.shape
    top, left = int(rows[0]), int(columns[0])
    bottom, right = int(rows[-1]) + 1, int(columns[-1]) + 1
    return (left / width, top / height, (right - left) / width, (bottom - top) / height)


def cosine(one: Cells, other: Cells) -> float:
    """The cosine similarity of two pictures as vectors; 0 if one of them is all zeros."""
    size = float(np.sqrt(np.vdot(one, one) * np.vdot(other, other)))
    return float(np.vdot(one, other)) / size if size else 0.0


def correlation(one: Cells, other: Cells) -> float:
    """The Pearson correlation of the cells of two pictures; 0 if one of them is uniform."""
    return cosine(one - one.mean(), other - other.mean())
