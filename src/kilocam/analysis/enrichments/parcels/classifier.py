"""Tells whether a crop shows a parcel, by comparing its SigLIP2 embedding with those of texts.

After a change of the texts, `python -m tools.class_vectors` writes their embeddings again.
"""

from kilocam.analysis.enrichments.second_detector.crop_classifier import SCENERY, CropClassifier
from kilocam.analysis.errors import ModelError
from kilocam.core.types.object_classes import PACKAGE
from kilocam.events.kinds.analysis_results import EmbeddingOutcome
from kilocam.events.kinds.model_states import DESCRIPTION_MODEL

MIN_SCORE = 0.6
"""From this probability on, a crop shows a parcel."""
_PARCELS = (
    "a parcel", "a cardboard box", "a white shipping box", "a package with a shipping label",
    "a padded envelope", "a plastic mailer bag", "a stack of parcels",
)  # fmt: skip
_OTHERS = (
    "a door", "a doormat", "a doorstep", "an empty porch", "stairs", "a floor", "a carpet",
    "paving stones", "a wall", "bricks", "a window", "a fence", "a pillar", "a house", "a road",
    "the empty ground", "grass", "leaves", "a bush", "a flower pot", "a stone", "snow", "a puddle",
    "a shadow", "a patch of sunlight", "a lamp", "darkness", "a blur", "a plain surface", "text",
    "a sign", "a person", "legs", "shoes", "clothes", "a cat", "a dog", "an animal", "a car",
    "a truck", "a bicycle", "a stroller", "a chair", "furniture", "a trash can", "a garbage bag",
    "a bucket", "a backpack", "a handbag", "a suitcase", "an umbrella", "a ball", "a toy",
)  # fmt: skip
PARCEL_TEXTS = (*((PACKAGE, each) for each in _PARCELS), *((SCENERY, each) for each in _OTHERS))


class ParcelClassifier:
    """The embeddings of `PARCEL_TEXTS`."""

    def __init__(self) -> None:
        self._classifier = CropClassifier.load("kilocam.analysis.enrichments.parcels", PARCEL_TEXTS)

    def score(self, crop: EmbeddingOutcome) -> float:
        """The probability of a parcel.

        Raises:
            ModelError: the embedding is that of another model.
        """
        if (scores := self._classifier.classify(crop)) is None:
            raise ModelError(
                f"parcels need the model {self._classifier.model}, not {crop.model}: run "
                f"`kilocam models add {DESCRIPTION_MODEL}`"
            )
        return min(1.0, scores[PACKAGE])
