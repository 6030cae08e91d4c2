"""Judges how well pictures fit a description. Does no I/O.

The cosine of a picture and a text says little by itself: a blurred person is near to every text
about people. So each picture is also compared with neutral texts about its kind of object. It is a
good match if it fits the description clearly better than it fits those.
"""

from collections.abc import Awaitable, Callable, Collection, Mapping, Sequence
from dataclasses import dataclass
from typing import Self

import numpy as np
from numpy.typing import NDArray

from kilocam.core.types.object_classes import ANIMAL, VEHICLE, kind_of_label

NEUTRAL_TEXTS: Mapping[str, tuple[str, ...]] = {
    "person": ("a person", "eine Person", "una persona", "一个人", "a man", "a woman"),
    VEHICLE: ("a vehicle", "ein Fahrzeug", "un vehículo", "an object"),
    ANIMAL: ("an animal", "an object"),
}
"""By kind; several languages, so that none is preferred."""
_OTHER_NEUTRAL_TEXTS = ("an object",)
NEUTRAL_WEIGHT = 0.5
"""Share of the neutral similarity that is subtracted for the ranking."""
MIN_GOOD_LOGITS = 2.5
"""The model's odds for the description are then twelve times those for the neutral texts."""

Floats = NDArray[np.float32]


@dataclass(frozen=True, slots=True)
class Description:
    """The embedding of a description, and what it is compared with."""

    vector: Floats
    neutral: Mapping[str, Floats]
    """By label."""
    logit_scale: float
    """Turns a cosine into logits. 0: unknown, so nothing can be called a bad match."""

    @classmethod
    async def encode(
        cls,
        text: str,
        labels: Collection[str],
        encode_text: Callable[[str], Awaitable[Sequence[float]]],
        logit_scale: float,
    ) -> Self:
        """Embed a description of objects with some labels; `encode_text` should have a cache."""
        vector = np.array(await encode_text(text), np.float32)
        by_kind = {}
        for kind in sorted({kind_of_label(label) for label in labels}) if logit_scale else ():
            texts = NEUTRAL_TEXTS.get(kind, _OTHER_NEUTRAL_TEXTS)
            by_kind[kind] = np.array([await encode_text(each) for each in texts], "f").mean(0)
        neutral = {each: by_kind.get(kind_of_label(each), np.zeros_like(vector)) for each in labels}
        return cls(vector, neutral, logit_scale)

    @property
    def search_vector(self) -> Floats:
        """The pictures with the best rank are nearest to it, if they are of one kind."""
        neutral = self.neutral.get("person", next(iter(self.neutral.values())))
        return self.vector - np.float32(NEUTRAL_WEIGHT) * neutral

    def rank(self, picture: Floats, label: str) -> float:
        """The larger, the better the picture of an object fits."""
        return float(picture @ self.vector - NEUTRAL_WEIGHT * (picture @ self.neutral[label]))

    def is_good_match(self, picture: Floats, label: str) -> bool:
        """Whether the picture probably shows what is described."""
        return not self.logit_scale or self.lead_logits(picture, label) >= MIN_GOOD_LOGITS

    def lead_logits(self, picture: Floats, label: str) -> float:
        """How much better the picture fits the description than the neutral texts."""
        return self.logit_scale * float(picture @ (self.vector - self.neutral[label]))
