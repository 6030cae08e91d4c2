"""The real SigLIP2 for tests that show it the same pictures again; each takes up to a second."""

from typing import override

from blake3 import blake3
from testlib.large_models import large_models_directory

from kilocam.analysis.enrichments.embeddings.image_model import Floats, ObjectEmbedder, Pixels
from kilocam.analysis.models.manifest import load_model
from kilocam.analysis.picture_reader import PictureReader
from kilocam.events.kinds.model_states import DESCRIPTION_MODEL

_OUTPUTS: dict[tuple[object, ...], Floats] = {}


class MemoisedSiglip(ObjectEmbedder):
    """Runs the network once in a process for exactly the same pixels."""

    def __init__(self) -> None:
        super().__init__(load_model(DESCRIPTION_MODEL, large_models_directory()), PictureReader())

    @override
    def run_model(self, pixels: Pixels) -> Floats:
        key = pixels.shape, blake3(pixels.tobytes()).digest()
        if key not in _OUTPUTS:
            _OUTPUTS[key] = super().run_model(pixels)
        return _OUTPUTS[key].copy()
