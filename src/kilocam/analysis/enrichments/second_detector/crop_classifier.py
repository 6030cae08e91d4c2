"""Tells what a crop shows, by comparing its SigLIP2 embedding with those of texts (zero-shot).

The texts never change, so their embeddings come with the package, and no analyst loads the text
network. After a change of the texts, `python -m tools.class_vectors` writes them again.
"""

from collections import defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from importlib import resources
from typing import Self

import numpy as np
from numpy.typing import NDArray

from kilocam.core.types.object_classes import ANIMAL, VEHICLE
from kilocam.events.kinds.analysis_results import EmbeddingOutcome

VECTORS_FILE = "class_vectors.npz"
SCENERY = ""
_TEXTS: Mapping[str, tuple[str, ...]] = {
    "person": (
        "a person", "a person walking", "a man", "a woman", "a child",
        "a pedestrian seen from above", "a person crouching", "a person crawling on the ground",
        "a person riding a bicycle", "a person riding a motorcycle",
    ),
    "car": ("a car", "a car seen from above", "a van", "a car with its headlights on"),
    VEHICLE: ("a tractor",),
    **{label: (f"a {label}",) for label in ("truck", "bus", "train", "boat")},
    **{label: (f"a {label}",) for label in ("bicycle", "motorcycle")},
    **{label: (f"a {label}",) for label in ("cat", "dog", "bird", "horse", "cow", "sheep", "bear")},
    ANIMAL: (
        "an animal", "a deer", "a fox", "a wild boar", "a raccoon", "a rabbit", "a squirrel",
        "a rat", "a wild cat",
    ),
    SCENERY: (
        "leaves", "branches of a tree", "a bush", "grass", "a shadow", "a bright light",
        "a reflection", "water", "rain", "snow", "fog", "a balloon", "a flag", "an insect",
        "a spider web", "the empty ground", "an empty road", "an empty parking space", "a wall",
        "a door", "a fence", "a pole", "a box", "a plastic bag", "clothes", "furniture", "text",
        "nothing", "a blur", "darkness", "an empty garden", "an empty forest", "an empty room",
    ),
}  # fmt: skip
CLASS_TEXTS = tuple((label, text) for label, texts in _TEXTS.items() for text in texts)


@dataclass(frozen=True, slots=True)
class CropClassifier:
    """The embeddings of some texts by one model."""

    model: str
    logit_scale: float
    vectors: NDArray[np.float32]
    texts: Sequence[tuple[str, str]]
    """Each with its label."""

    @classmethod
    def load(
        cls,
        package: str = "kilocam.analysis.enrichments.second_detector",
        texts: Sequence[tuple[str, str]] = CLASS_TEXTS,
    ) -> Self:
        """Load those of a package."""
        with (resources.files(package) / VECTORS_FILE).open("rb") as file:
            stored = np.load(file)
            vectors = stored["vectors"].astype(np.float32)
            return cls(str(stored["model"]), float(stored["logit_scale"]), vectors, texts)

    def classify(self, crop: EmbeddingOutcome) -> dict[str, float] | None:
        """The probability of each label; the rest to 1 is scenery. None: it is another model's."""
        if crop.model != self.model:
            return None
        logits = self.logit_scale * (self.vectors @ np.array(crop.vector, np.float32))
        odds = np.exp(logits - logits.max())
        scores = defaultdict[str, float](float)
        for (label, _), share in zip(self.texts, (odds / odds.sum()).tolist(), strict=True):
            scores[label] += share
        del scores[SCENERY]
        return dict(scores)
