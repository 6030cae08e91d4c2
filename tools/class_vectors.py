"""Writes the embeddings of the texts with which unknown things and parcels are recognised.

    python -m tools.class_vectors       # after a change of the texts or of the model

It needs `siglip2-base` in the cache of the tests.
"""

from collections.abc import Callable
from pathlib import Path

import numpy as np
from testlib.large_models import large_models_directory

from kilocam.analysis.enrichments.embeddings.text_model import TextEmbedder
from kilocam.analysis.enrichments.embeddings.types import TextEmbeddingTask
from kilocam.analysis.enrichments.parcels import classifier
from kilocam.analysis.enrichments.strong_look import crop_classifier
from kilocam.analysis.enrichments.strong_look.crop_classifier import (
    CLASS_TEXTS,
    VECTORS_FILE,
    class_vector,
)
from kilocam.analysis.models.manifest import ModelManifest, load_model
from kilocam.events.kinds.analysis_results import Vector
from kilocam.events.kinds.model_states import DESCRIPTION_MODEL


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
