"""The task of the vision-language worker, and the shape of its model."""

from dataclasses import dataclass

PICTURE_SIDE = 512
TEXT_WIDTH = 576
TEXT_LAYER_COUNT = 30
KEY_HEAD_COUNT = 3
HEAD_WIDTH = 64
MAX_POSITIONS = 256
"""Tokens of a picture, a question and its answer together."""
WORD_NETWORK = "words.onnx"
"""The file that chooses the next word. Version d039ab0d-1 of the model lacks it."""


@dataclass(frozen=True, slots=True, kw_only=True)
class VisionTask:
    """A yes/no question about a picture. The outcome is the probability of "yes"."""

    jpeg: bytes
    question: str

    @property
    def what(self) -> str:
        """For messages."""
        return "a question about a picture"


@dataclass(frozen=True, slots=True, kw_only=True)
class CaptionTask(VisionTask):
    """An open question. The outcome is one sentence; empty if the model cannot write."""
