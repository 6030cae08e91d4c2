"""Runs SmolVLM on a picture and a question. Runs in a worker process.

The model writes no text: its only output is how likely its answer begins with "yes" or with "no".
The picture comes before the question, so further questions reuse nearly all of the work.
"""

from collections.abc import Sequence
from io import BytesIO

import numpy as np
import tokenizers
from numpy.typing import NDArray
from PIL import Image

from kilocam.analysis.errors import FootageError, format_error
from kilocam.analysis.models.manifest import Model
from kilocam.analysis.models.onnx_session import OnnxSession
from kilocam.core.cache import Cache
from kilocam.enrichments.vision_language.types import (
    HEAD_WIDTH,
    KEY_HEAD_COUNT,
    PICTURE_SIDE,
    TEXT_LAYER_COUNT,
    TEXT_WIDTH,
    VisionTask,
)

Floats = NDArray[np.float32]
MAX_QUESTION_TOKENS = 160
_CACHED_PICTURES = 8
"""Each takes 3 MB."""
# The makers' chat template, for a picture of one tile.
_BEFORE_PICTURE = "<|im_start|>User:<fake_token_around_image><global-img>"
_AFTER_PICTURE = "<fake_token_around_image>"
_AFTER_QUESTION = "<end_of_utterance>\nAssistant:"


class VisionEngine:
    """The loaded networks and the tokenizer. Not thread-safe."""

    def __init__(self, model: Model) -> None:
        folder = model.manifest.name
        self._tokenizer = tokenizers.Tokenizer.from_file(
            str(model.path(f"{folder}/tokenizer.json"))
        )
        self._special_ids = frozenset(self._tokenizer.get_added_tokens_decoder())
        self._picture_network = OnnxSession(model)
        self._text_network = OnnxSession(model, f"{folder}/text.onnx")
        self._pictures = Cache[bytes, Sequence[Floats]](_CACHED_PICTURES)

    def answer(self, task: VisionTask) -> float:
        """The probability of "yes".

        Raises:
            FootageError: the picture cannot be decoded.
        """
        past = self._pictures.get_or_make(task.jpeg, lambda: self._read_picture(task.jpeg))
        question = [each for each in self._encode(task.question) if each not in self._special_ids]
        ids = [
            *self._encode(_AFTER_PICTURE),
            *question[:MAX_QUESTION_TOKENS],
            *self._encode(_AFTER_QUESTION),
        ]
        answers = self._advance(past, ids, np.zeros((1, 0, TEXT_WIDTH), np.float32))[0]
        return min(1.0, float(answers[0].sum()))

    def _read_picture(self, jpeg: bytes) -> Sequence[Floats]:
        """The keys and values of all layers, up to the end of the picture."""
        try:
            picture = Image.open(BytesIO(jpeg), formats=["JPEG"]).convert("RGB")
        except OSError as error:
            raise FootageError(f"the picture cannot be decoded ({format_error(error)})") from None
        tile = picture.resize((PICTURE_SIDE, PICTURE_SIDE), Image.Resampling.LANCZOS)
        pixels = np.asarray(tile, np.float32).transpose(2, 0, 1)[np.newaxis] / 127.5 - 1
        (tokens,) = self._picture_network.run(np.ascontiguousarray(pixels))
        empty = [np.zeros((1, KEY_HEAD_COUNT, 0, HEAD_WIDTH), np.float32)] * (2 * TEXT_LAYER_COUNT)
        return self._advance(empty, self._encode(_BEFORE_PICTURE), tokens)[1:]

    def _advance(
        self, past: Sequence[Floats], ids: Sequence[int], picture: Floats
    ) -> Sequence[Floats]:
        """Read words, then tokens of a picture; returns the answers, then the new `past`."""
        length = past[0].shape[2] + len(ids) + picture.shape[1]
        return self._text_network.run_inputs({
            "ids": np.array([ids], np.int64), "picture": picture,
            "last": np.array([length - 1], np.int32), "length": np.array(length, np.int32),
            **{f"past{number}": each for number, each in enumerate(past)},
        })  # fmt: skip

    def _encode(self, text: str) -> list[int]:
        valid = text.encode(errors="replace").decode()  # JSON can hold half a surrogate pair
        return list(self._tokenizer.encode(valid, add_special_tokens=False).ids)
