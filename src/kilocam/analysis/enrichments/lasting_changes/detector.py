"""Finds changes that stay, in the small grey pictures of motion detection. Does no I/O.

Each cell is compared with the settled scene, and with the picture before. A region that differs
from the scene, rests, and has nobody in front is reported once, and is then part of the scene.
"""

from collections import deque
from collections.abc import Iterable
from dataclasses import dataclass

import numpy as np
from numpy.typing import NDArray

from kilocam.analysis.detection.motion.motion_detection import (
    HEIGHT,
    WIDTH,
    Cells,
    Grey,
    Mask,
    cells_under,
    correlation,
    fit_light,
)
from kilocam.analysis.detection.motion.motion_regions import find_regions
from kilocam.analysis.detection.motion.recent_motion import widen
from kilocam.analysis.enrichments.lasting_changes.obstacles import Obstacles
from kilocam.core.types.geometry import Box
from kilocam.events.kinds.analysis_results import Contribution

SETTLE_US = 3_500_000
"""Three windows of a busy camera, or two pictures of a quiet one."""
MIN_STEP, NOISE_FACTOR = 8.0, 3.0
"""A cell differs by so many grey levels, and by so many times its usual step between pictures."""
MAX_MOVING_SHARE = 0.2
"""Of the changed cells in and around a region that has settled."""
MAX_HIDDEN_SHARE = 0.1
SAME_PATTERN = 0.9
"""A place whose cells correlate so well shows the same thing in another light."""
_SCENE_RATE, _NOISE_RATE = 0.2, 0.1
"""What one picture adds to the scene and to the noise."""
_REMEMBERED_PICTURES = 32


@dataclass(frozen=True, slots=True, kw_only=True, eq=False)
class LastingChange:
    """A region that has changed and settled."""

    box: Box
    cells: Mask
    before_us: int
    """The last picture that shows the place as it was, with nobody in front."""
    since_us: int
    """The first one that shows it as it is now."""
    at_us: int
    """The picture in which it has settled."""
    before: Cells
    """The whole scene before, in the light of `after`."""
    after: Cells
    earlier: Cells
    """The picture at `before_us` in its own light; `before` if it is forgotten."""

    @property
    def is_light(self) -> bool:
        """Whether the place has kept its pattern, as under a lamp."""
        place = widen(self.cells)
        return correlation(self.before[place], self.after[place]) >= SAME_PATTERN


def cells_of(box: Box) -> Mask:
    """The cells of a region's box; `cells_under` may add a row by rounding."""
    x, y, w, h = box
    return cells_under([(x + 1e-6, y + 1e-6, w - 2e-6, h - 2e-6)])


class LastingChangeDetector:
    """Watches the whole picture of one camera. Its first picture is the scene."""

    def __init__(self) -> None:
        self.at_us = 0
        """Time of the last picture."""
        self._obstacles = Obstacles()
        self._hidden: Mask = np.zeros((HEIGHT, WIDTH), np.bool_)
        self._begin(np.zeros((HEIGHT, WIDTH), np.float32))

    def _begin(self, scene: Cells) -> None:
        self._scene = self._previous = scene
        self._noise: Cells = np.zeros_like(scene)
        self._differs: Mask = np.zeros(scene.shape, np.bool_)
        self._unseen = self._hidden
        """Hidden ever since the first picture; what appears there is no change."""
        self._moved_us = np.full(scene.shape, self.at_us)
        self._clear_us = np.full(scene.shape, self.at_us)
        """When each cell last showed the scene."""
        self._recent = deque[tuple[int, Grey, NDArray[np.uint8]]](maxlen=_REMEMBERED_PICTURES)
        """The last pictures, each with a bit for the cells that did not."""

    def is_hidden(self, box: Box) -> bool:
        """Whether somebody, or a vehicle that moves, is in front of a box."""
        return _share(self._hidden, cells_under([box])) > MAX_HIDDEN_SHARE

    def is_settled(self, box: Box) -> bool:
        """Whether a box shows the scene, with nobody in front and no change under way."""
        return _share(self._hidden | self._differs, cells_under([box])) <= MAX_HIDDEN_SHARE

    def update(
        self, grey: Grey | None, at_us: int, objects: Iterable[Contribution] = ()
    ) -> list[LastingChange]:
        """Add a picture and the objects since the last one; returns what has settled with it."""
        self._hidden = cells_under(self._obstacles.update(objects, at_us))
        if grey is None or at_us == self.at_us:
            return []
        now, is_first = grey.astype(np.float32), not 0 < self.at_us < at_us  # clocks are set back
        self.at_us = at_us
        if is_first:
            self._begin(now)
        else:
            self._compare(now)
        changes = self._find_settled(now) if self._differs.any() else []
        for each in changes:
            place = widen(each.cells) & ~self._hidden
            self._scene = np.where(place, now, self._scene)
            self._differs &= ~place
        unclear = self._differs | self._hidden
        self._clear_us[~unclear] = at_us
        self._recent.append((at_us, grey, np.packbits(unclear)))
        return changes

    def _compare(self, now: Cells) -> None:
        limit = np.maximum(MIN_STEP, NOISE_FACTOR * self._noise)
        step, scene = np.abs(now - fit_light(self._previous, now)), fit_light(self._scene, now)
        self._moved_us[(step > limit) | self._hidden] = self.at_us
        scene, self._unseen = np.where(self._unseen, now, scene), self._unseen & self._hidden
        self._differs = np.abs(now - scene) > limit
        learnt = scene + _SCENE_RATE * (now - scene)
        self._scene = np.where(self._differs | self._hidden, scene, learnt).astype(np.float32)
        # One large step is a thing, many are leaves.
        self._noise += _NOISE_RATE * ~self._hidden * (np.minimum(step, limit) - self._noise)
        self._previous = now

    def _find_settled(self, now: Cells) -> list[LastingChange]:
        rests = self.at_us - self._moved_us >= SETTLE_US
        left, changes = self._differs & rests, []
        for region in find_regions(left):
            place = cells_of(region.box)
            cells, around = left & place, widen(place)
            is_moving = _share(~rests, self._differs & around) > MAX_MOVING_SHARE
            if is_moving or not cells.any() or _share(self._hidden, around) > MAX_HIDDEN_SHARE:
                continue
            left = left & ~place
            before_us, earlier = self._last_clear(cells)
            change = LastingChange(
                box=region.box,
                cells=cells,
                before_us=before_us,
                since_us=int(self._moved_us[cells].max()),
                at_us=self.at_us,
                before=self._scene,
                after=now,
                earlier=earlier,
            )
            changes.append(change)
        return changes

    def _last_clear(self, cells: Mask) -> tuple[int, Cells]:
        for at_us, grey, bits in reversed(self._recent):
            if np.unpackbits(bits).reshape(cells.shape)[cells].mean() <= MAX_HIDDEN_SHARE:
                return at_us, grey.astype(np.float32)
        return int(self._clear_us[cells].min()), self._scene


def _share(cells: Mask, among: Mask) -> float:
    return int(np.count_nonzero(cells & among)) / max(1, int(np.count_nonzero(among)))
