"""Estimates from packet sizes whether a window shows activity, before anything is decoded.

`GopRef.complexity` is the mean size x 2^(QP/6) of P-frames. Quiet scenes differ, so each camera
learns its own threshold: a percentile of recent windows between two analyses without motion. At the
85th percentile about one quiet window in seven is analysed, which costs a key frame and a
comparison. Under load the percentile is higher. Motion that stays below the threshold is found by
the regular analysis of quiet cameras.
"""

import math
from array import array
from bisect import bisect_left, insort
from collections.abc import Iterable, MutableSequence, Sequence
from dataclasses import dataclass, field
from functools import lru_cache
from statistics import NormalDist

MIN_SAMPLES = 5
"""Until a camera has learnt this number of quiet windows, all its windows count as busy."""
ENOUGH_SAMPLES = 32
"""Once a camera has learnt this number of values, it learns only from windows that lie between two
analyses without motion."""
MAX_SAMPLES = 256
MIN_LEVEL = 0.85
"""The usual level: the share of quiet windows that lie below the threshold."""
MAX_LEVEL = 0.99
"""The level under full load: only one quiet window in a hundred counts as busy."""
MARGIN = 0.01
"""Added to the logarithmic threshold, so that a camera with constant complexity is never busy."""
_normal_quantile = lru_cache(maxsize=4)(NormalDist().inv_cdf)
"""The quantile function of the normal distribution. A tiny cache is enough: all cameras share one
level for windows, and one for onsets."""
_SPREAD = _normal_quantile(MIN_LEVEL)
_FAR_SPREADS, _FAR_MARGIN = 4, 0.2
_MAX_FIRST = 64
_SAVED_LEVELS = 32
_MAX_BETWEEN = 8
"""The most windows that are learnt as quiet between two analyses. Over a longer time, motion may
have gone unseen."""


def _packed(values: Iterable[float] = ()) -> MutableSequence[float]:
    """Store values in a compact array; lists would hold a million floats for 2000 cameras."""
    return array("d", values)


@dataclass(slots=True)
class ActivityThreshold:
    """The activity threshold of one camera. Values are logarithms of complexity."""

    _recent: tuple[float, ...] = ()
    """Values of the windows since the last analysis started."""
    _between: tuple[float, ...] = ()
    """Values of the windows between the last two analyses; learnt if both find no motion."""
    _quiet: bool = False
    """The last analysis found no motion."""
    _learnt: MutableSequence[float] = field(default_factory=_packed)
    """The values learnt as quiet, oldest first."""
    _sorted: MutableSequence[float] = field(default_factory=_packed)
    """The values learnt as quiet, smallest first."""
    _first: list[float] = field(default_factory=list)
    """Values of the first windows, sorted; used until analyses have found quiet windows."""
    _ranks: tuple[float, float, float] | None = field(default=None, compare=False)
    """Cache of (level, median, percentile at that level) of the learnt values; None after a
    change."""

    @classmethod
    def from_levels(cls, levels: Sequence[float]) -> ActivityThreshold:
        """Restore a threshold from the `levels` that an earlier process has saved.

        They are in order of size, not of time. That does no harm, because new values soon outnumber
        them.
        """
        return cls(_learnt=_packed(levels), _sorted=_packed(sorted(levels)))

    @property
    def levels(self) -> tuple[float, ...]:
        """A summary for saving: a few dozen of the learnt values, evenly spaced by rank."""
        step = max(1, len(self._sorted) // _SAVED_LEVELS)
        return tuple(self._sorted[step // 2 :: step])

    @property
    def is_trained(self) -> bool:
        """Whether enough quiet windows are known."""
        return len(self._sorted) >= MIN_SAMPLES

    @property
    def can_compare(self) -> bool:
        """Whether `exceeds_first_windows` has enough windows, quiet or not."""
        return self.is_trained or len(self._first) >= MIN_SAMPLES

    def observe(self, complexity: float, level: float = MIN_LEVEL) -> bool:
        """Record the complexity of a window and return whether it is busy."""
        if not _is_known(complexity):
            return True
        value = math.log(complexity)
        self._recent = (*self._recent[1 - _MAX_BETWEEN :], value)
        if self.is_trained:
            return value > self._limit_at(level)
        if len(self._first) < _MAX_FIRST:
            insort(self._first, value)
        return True

    def exceeds(self, complexity: float, level: float = MIN_LEVEL) -> bool:
        """Return whether a complexity is busy, without recording it.

        Unknown complexity is always busy (no sample, or a codec that is not supported here).
        Everything is busy until enough quiet windows are known.
        """
        if not self.is_trained or not _is_known(complexity):
            return True
        return math.log(complexity) > self._limit_at(level)

    def is_far_from_usual(self, complexity: float) -> bool:
        """Whether a complexity is far above or below that of quiet windows.

        Noise hardly explains such a value. A frozen picture gives one far below.
        """
        if not self.is_trained or not _is_known(complexity):
            return False
        median, upper = _median_and_upper(self._sorted, MIN_LEVEL)
        return abs(math.log(complexity) - median) > _FAR_SPREADS * (upper - median) + _FAR_MARGIN

    def exceeds_first_windows(self, complexity: float, level: float = MIN_LEVEL) -> bool:
        """Like `exceeds`, but an untrained threshold compares with the camera's first windows.

        Otherwise all windows of a new camera would count as busy, and go to the backlog.
        """
        if self.is_trained or not self.can_compare or not _is_known(complexity):
            return self.exceeds(complexity, level)
        median, upper = _median_and_upper(self._first, level)
        return math.log(complexity) > _percentile(median, upper, level) + MARGIN

    def analysis_started(self) -> None:
        """Record that the newest window is being analysed."""
        self._between, self._recent = self._recent, ()

    def analysis_finished(self, *, quiet: bool) -> None:
        """Record whether an analysis found motion; windows between two without any are learnt.

        Busy places rarely have two quiet analyses in a row. Until enough values are known, one
        quiet analysis is enough to learn the window right before it.
        """
        if quiet and (self._quiet or len(self._sorted) < ENOUGH_SAMPLES):
            for value in self._between[0 if self._quiet else -1 :]:
                self._learn(value)
        self._between = ()
        self._quiet = quiet

    def _limit_at(self, level: float) -> float:
        rank_level = min(level, MIN_LEVEL)
        if self._ranks is None or self._ranks[0] != rank_level:
            self._ranks = (rank_level, *_median_and_upper(self._sorted, level))
        _, median, upper = self._ranks
        return _percentile(median, upper, level) + MARGIN

    def _learn(self, value: float) -> None:
        self._ranks = None
        self._learnt.append(value)
        insort(self._sorted, value)
        if len(self._learnt) > MAX_SAMPLES:
            del self._sorted[bisect_left(self._sorted, self._learnt.pop(0))]


def _median_and_upper(values: Sequence[float], level: float) -> tuple[float, float]:
    return values[len(values) // 2], values[int(len(values) * min(level, MIN_LEVEL))]


def _percentile(median: float, upper: float, level: float) -> float:
    """The threshold for a level; above `MIN_LEVEL` it is extrapolated from a normal distribution.

    With rare analyses, short motion between two of them may be learnt as quiet. The highest learnt
    values would then hide the next motion.
    """
    if level <= MIN_LEVEL:
        return upper
    return median + (upper - median) * _normal_quantile(level) / _SPREAD


def _is_known(complexity: float) -> bool:
    return 0 < complexity < math.inf
