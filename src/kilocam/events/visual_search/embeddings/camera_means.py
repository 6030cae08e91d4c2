"""Compares the embeddings of different cameras. Does no I/O.

Light, angle and background give all embeddings of a camera a common part, which is larger than the
difference between two people. So each camera's mean is subtracted before they are compared.
"""

from collections.abc import Mapping, Sequence
from statistics import NormalDist
from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

MIN_SAMPLE = 12
"""With fewer embeddings on all cameras together, a mean would be that of the wanted object."""
COMMON_MEAN_WEIGHT = 3
"""In each camera's mean, the mean of all cameras weighs as much as this number of embeddings. It
helps a camera that has few."""
APPEARANCE_WEIGHT = 0.4
"""Weight of the small model beside a large one, which has the weight 1."""
UNCONFIRMED_FACTOR = 0.8
"""For an object that only the small model has seen, among others that the large one has seen."""
MIN_LIKELY = 0.35
"""Smallest similarity of a likely sighting; one in a hundred pairs of strangers reaches it."""
MIN_LIKELY_WITHOUT_MEANS = 0.9
_FALSE_SIGHTINGS = 0.5
"""Expected number of strangers in a route."""
_MIN_SPREAD_SAMPLE = 20

Floats = NDArray[np.float32]


class CameraSample(NamedTuple):
    """Some embeddings of one camera."""

    size: int
    mean: Floats


class CameraMeans:
    """The mean embedding of each camera."""

    def __init__(self, samples: Mapping[str, CameraSample]) -> None:
        total = sum(each.size for each in samples.values())
        self.is_known = total >= MIN_SAMPLE
        """Whether there are enough embeddings. Otherwise nothing is subtracted."""
        self._common: Floats | float = 0.0
        self._means: dict[str, NDArray[np.floating]] = {}
        if self.is_known:
            self._common = np.sum([each.size / total * each.mean for each in samples.values()], 0)
            self._means = {
                camera: (size * mean + COMMON_MEAN_WEIGHT * self._common)
                / (size + COMMON_MEAN_WEIGHT)
                for camera, (size, mean) in samples.items()
            }

    def centre(self, vectors: Sequence[Floats], cameras: Sequence[str]) -> Floats:
        """Subtract each vector's camera mean, and scale it to length 1; one row for each."""
        rows = np.array(
            [v - self._means.get(c, self._common) for v, c in zip(vectors, cameras, strict=True)],
            np.float32,
        )
        scaled: Floats = rows / np.maximum(np.linalg.norm(rows, axis=1, keepdims=True), 1e-6)
        return scaled


def combine_similarities(
    large: Mapping[str, float], small: Mapping[str, float]
) -> dict[str, float]:
    """One similarity for each id, from those of a large model and of a small one."""
    if not large:
        return dict(small)
    combined = {id_: value * UNCONFIRMED_FACTOR for id_, value in small.items()}
    for id_, value in large.items():
        combined[id_] = (value + APPEARANCE_WEIGHT * small.get(id_, value)) / (
            1 + APPEARANCE_WEIGHT
        )
    return combined


def likely_threshold(similarities: Sequence[float], *, has_means: bool = True) -> float:
    """The similarity from which a candidate is probably the same object.

    Most candidates are strangers, so their spread tells how similar a stranger can be. The more
    there are, the higher the threshold.
    """
    if not has_means:
        return MIN_LIKELY_WITHOUT_MEANS
    if len(similarities) < _MIN_SPREAD_SAMPLE:
        return MIN_LIKELY
    # The lower half has no sightings, even if the object came many times.
    low, middle = np.percentile(similarities, [100 * NormalDist().cdf(-1), 50])
    deviations = NormalDist().inv_cdf(1 - _FALSE_SIGHTINGS / len(similarities))
    threshold = float(middle + deviations * (middle - low))
    return min(max(MIN_LIKELY, threshold), MIN_LIKELY_WITHOUT_MEANS)
