"""Writes the embeddings of the texts with which unknown things and parcels are recognised.

    python -m tools.class_vectors       # after a change of the texts or of the model

It needs `siglip2-base` in the cache of the tests.
"""

from collections.abc import Callable
from pathlib import Path

import numpy as np
from numpy.typing import NDArray
from testlib.large_models import large_models_directory

from kilocam.analysis.enrichments.embeddings.text_model import TextEmbedder
from kilocam.analysis.enrichments.embeddings.types import TextEmbeddingTask
from kilocam.analysis.enrichments.parcels import classifier
from kilocam.analysis.enrichments.second_detector import crop_classifier
from kilocam.analysis.enrichments.second_detector.crop_classifier import CLASS_TEXTS, VECTORS_FILE
from kilocam.analysis.models.manifest import ModelManifest, load_model
from kilocam.events.kinds.analysis_results import Vector
from kilocam.events.kinds.model_states import DESCRIPTION_MODEL

_TEMPLATES = (
    "{}",
    "a photo of {}.",
    "security camera footage of {}.",
    "a blurry photo of {}.",
    "night vision footage of {}.",
)
"""Their mean depends less on the picture's style than any one (Radford and others 2021, 3.1.4)."""


def class_vector(text: str, embed: Callable[[str], Vector]) -> NDArray[np.float64]:
    """The embedding of one of `CLASS_TEXTS`, of length 1."""
    mean = np.mean([embed(template.format(text)) for template in _TEMPLATES], axis=0)
    return np.asarray(mean / np.linalg.norm(mean), np.float64)


def write_vectors(manifest: ModelManifest, embed: Callable[[str], Vector]) -> None:
    """Write the files into their packages."""
    assert manifest.vectors is not None
    for module, texts in (crop_classifier, CLASS_TEXTS), (classifier, classifier.PARCEL_TEXTS):
        np.savez(
            Path(str(module.__file__)).with_name(VECTORS_FILE),
            model=manifest.reference,
            logit_scale=manifest.vectors.logit_scale,
            vectors=np.array([class_vector(text, embed) for _, text in texts], np.float16),
        )


def main() -> None:
    """Embed the texts with the installed model."""
    model = load_model(DESCRIPTION_MODEL, large_models_directory())
    texts = TextEmbedder(model)
    write_vectors(model.manifest, lambda text: texts.embed(TextEmbeddingTask(text=text)).vector)


if __name__ == "__main__":
    main()
