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
"""With fewer quiet windows everything counts as busy."""
ENOUGH_SAMPLES = 32
"""From this number on, only windows between two quiet analyses are learnt."""
MAX_SAMPLES = 256
MIN_LEVEL, MAX_LEVEL = 0.85, 0.99
MARGIN = 0.01
"""Added to the logarithm, so that a constant value is never busy."""
_normal_quantile = lru_cache(maxsize=4)(NormalDist().inv_cdf)
"""All cameras have the same level, and another one for onsets."""
_SPREAD = _normal_quantile(MIN_LEVEL)
_FAR_SPREADS, _FAR_MARGIN = 4, 0.2
_MAX_FIRST = 64
_SAVED_LEVELS = 32
_MAX_BETWEEN = 8
"""Windows learnt between two analyses; over a longer time motion may have gone unseen."""


def _packed(values: Iterable[float] = ()) -> MutableSequence[float]:
    """Values in one piece of memory: a list would scatter a million floats for 2000 cameras."""
    return array("d", values)


@dataclass(slots=True)
class ActivityThreshold:
    """The activity threshold of one camera. Values are logarithms of complexity."""

    _recent: tuple[float, ...] = ()
    """Values since the last analysis started ..."""
    _between: tuple[float, ...] = ()
    """... and between that one and the one before."""
    _quiet: bool = False
    """The last analysis found no motion."""
    _learnt: MutableSequence[float] = field(default_factory=_packed)
    """Learnt values in order of time ..."""
    _sorted: MutableSequence[float] = field(default_factory=_packed)
    """... and sorted."""
    _first: list[float] = field(default_factory=list)
    """Values of the first windows, sorted; used until analyses have found quiet windows."""
    _ranks: tuple[float, float, float] | None = field(default=None, compare=False)
    """A level up to `MIN_LEVEL` with its `_median_and_upper`, until another value is learnt."""

    @classmethod
    def from_levels(cls, levels: Sequence[float]) -> ActivityThreshold:
        """Continue with the `levels` of an earlier threshold.

        They are in order of size, not of time. That does no harm, because new values soon outnumber
        them.
        """
        return cls(_learnt=_packed(levels), _sorted=_packed(sorted(levels)))

    @property
    def levels(self) -> tuple[float, ...]:
        """A few dozen of the learnt values, evenly spaced by rank."""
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
        """Whether chance hardly explains a complexity. A frozen picture has one far below."""
        if not self.is_trained or not _is_known(complexity):
            return False
        median, upper = _median_and_upper(self._sorted, MIN_LEVEL)
        return abs(math.log(complexity) - median) > _FAR_SPREADS * (upper - median) + _FAR_MARGIN

    def exceeds_first_windows(self, complexity: float, level: float = MIN_LEVEL) -> bool:
        """The same, but an untrained threshold compares with the first windows of the camera.

        So only part of a new camera's windows go to the backlog.
        """
        if self.is_trained or not self.can_compare or not _is_known(complexity):
            return self.exceeds(complexity, level)
        median, upper = _median_and_upper(self._first, level)
        return math.log(complexity) > _percentile(median, upper, level) + MARGIN

    def analysis_started(self) -> None:
        """Record that the newest window is being analysed."""
        self._between, self._recent = self._recent, ()

    def analysis_finished(self, *, quiet: bool) -> None:
        """Record its result. The windows between two quiet analyses are learnt as quiet.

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
    """The percentile; above `MIN_LEVEL` it is extrapolated as if values were normally distributed.

    With rare analyses, short motion between two of them may be learnt as quiet. The highest learnt
    values would then hide the next motion.
    """
    if level <= MIN_LEVEL:
        return upper
    return median + (upper - median) * _normal_quantile(level) / _SPREAD


def _is_known(complexity: float) -> bool:
    return 0 < complexity < math.inf
