"""Embeds texts with the text network of a joint model. Runs in a worker process.

A joint model gives a picture and its description similar vectors, so texts can find pictures.
"""

import time
from collections.abc import Mapping

import numpy as np
import tokenizers
from numpy.typing import NDArray

from kilocam.analysis.enrichments.embeddings.image_model import (
    Floats,
    check_embedding_model,
    normalise,
)
from kilocam.analysis.enrichments.embeddings.types import TextEmbeddingTask
from kilocam.analysis.errors import ModelError, format_error
from kilocam.analysis.models.manifest import EmbeddingFormat, Model
from kilocam.analysis.models.onnx_session import OnnxSession
from kilocam.events.kinds.analysis_results import EmbeddingOutcome

_WHOLE = {"tensor(int64)": np.int64, "tensor(int32)": np.int32}


class TextEmbedder:
    """The loaded text network and its tokenizer. Not thread-safe."""

    def __init__(self, model: Model) -> None:
        check_embedding_model(model.manifest)
        vectors = model.manifest.vectors
        assert vectors is not None
        self._model = model.manifest.reference
        self._lower_case = vectors.lower_case
        if not vectors.text:
            raise ModelError(f"model {self._model}: it cannot embed texts; choose a joint model")
        try:
            self._tokenizer = _tokenizer(model, vectors)
            self._network = OnnxSession(model, vectors.text)
            given = self._vector("")
        except Exception as error:  # the libraries' errors share no narrower type
            raise ModelError(
                f"model {self._model}: its text network or tokenizer cannot be loaded "
                f"({format_error(error)}); correct its manifest or its files"
            ) from error
        if given.shape != (vectors.dimensions,):
            raise ModelError(
                f"model {self._model}: its text network gives {given.size} dimensions, its "
                f"manifest says {vectors.dimensions}; correct the manifest or the network"
            )

    def embed(self, task: TextEmbeddingTask) -> EmbeddingOutcome:
        """Embed a text."""
        begun = time.process_time_ns()
        vector = normalise(self._vector(task.text))
        cost_us = (time.process_time_ns() - begun) // 1000
        return EmbeddingOutcome(vector=tuple(vector.tolist()), model=self._model, cost_us=cost_us)

    def _vector(self, text: str) -> Floats:
        encoded = self._tokenizer.encode(text.lower() if self._lower_case else text)
        given = {"ids": np.array([encoded.ids]), "mask": np.array([encoded.attention_mask])}
        return self._network.run_inputs(_inputs(self._network, given))[0].reshape(-1)


def _tokenizer(model: Model, vectors: EmbeddingFormat) -> tokenizers.Tokenizer:
    tokenizer = tokenizers.Tokenizer.from_file(str(model.path(vectors.tokenizer)))
    tokenizer.enable_truncation(vectors.tokens)
    tokenizer.enable_padding(length=vectors.tokens, pad_id=vectors.pad)
    return tokenizer


def _inputs(
    network: OnnxSession, given: Mapping[str, NDArray[np.int64]]
) -> dict[str, NDArray[np.int64] | NDArray[np.int32]]:
    """Convert token ids and mask to the network's inputs. An input named `…mask…` gets the mask."""
    return {
        name: given["mask" if "mask" in name else "ids"].astype(_WHOLE[kind])
        for name, kind in network.inputs.items()
    }
