"""Turns a description into yes/no questions, and their answers into a verdict. Does no I/O.

Small models overlook negations. So "without a helmet" becomes the question for a helmet, and only
a clear "no" is a match.
"""

import re
from collections.abc import Sequence
from dataclasses import dataclass
from typing import Self

from kilocam.core.languages import capitalise

MAX_DESCRIPTION_LENGTH = 300
MAX_ABSENT = 0.2
"""Below this probability of "yes", a thing is missing. A model overlooks more than it invents."""
_MIN_SURE = 0.6
"""For a question about a whole picture, where nothing else supports the answer."""
UNSURE = 0.5
"""The probability of an answer that is neither yes nor no."""
MIN_OBJECT_PIXELS = 24
MIN_PIXELS_FOR_ABSENCE = 64
"""A head then has 9 pixels."""
MIN_CONTRAST = 4.0

_ANYWHERE = "does the image show"
_PERSON = "a person"
_ANYBODY = re.compile(
    r"^(?:an? |the )?"
    r"(?:person|people|(?:some|any)(?:one|body)|(?:worker|employee|visitor)s?)(?= |$)"
)
"""A picture does not tell these apart."""
_SOMEBODY = re.compile(r"an? (?:\w+ )?(?:person|man|woman|child|boy|girl)\b")
_WITHOUT = re.compile(r"(?:^| (?:and |or |but )?)without ")
_NEXT_THING = re.compile(r",? (?:and|n?or) |, ")
_NEXT_DETAIL = re.compile(
    r" (?:and |but )?"
    r"(?=(?:with|wearing|holding|carrying|riding|driving|using|pushing|on an?|in an?) )"
)


@dataclass(frozen=True, slots=True)
class PictureConditions:
    """What a picture must show, and what it must not show."""

    shown: str
    absent: tuple[str, ...] = ()

    @classmethod
    def parse(cls, description: str) -> Self:
        """Read an English noun phrase, in which only "without" negates."""
        shown, *negated = _WITHOUT.split(_tidy(description).lower())
        shown, absent = shown.rstrip(",") or _PERSON, []
        for part in negated:
            things, *details = _NEXT_DETAIL.split(part, maxsplit=1)
            absent += _NEXT_THING.split(things.removeprefix("wearing ").rstrip(","))
            shown = " ".join([shown, *details])
        return cls(_ANYBODY.sub(_PERSON, shown), tuple(dict.fromkeys(filter(None, absent))))

    @property
    def search_text(self) -> str:
        """For the text-image model; empty if it could tell nothing."""
        return "" if self.shown == _PERSON else self.shown

    @property
    def questions(self) -> tuple[str, ...]:
        """For the vision-language model."""
        # "Is this" means the person in the middle. A package may be anywhere in the crop.
        start = "is this" if _SOMEBODY.match(self.shown) else _ANYWHERE
        texts = (f"{start} {self.shown}", *(f"{_ANYWHERE} {each}" for each in self.absent))
        return tuple(map(word_question, texts))

    def can_judge(self, object_pixels: int, contrast: float) -> bool:
        """Whether the picture of an object is good enough for a verdict."""
        least = MIN_PIXELS_FOR_ABSENCE if self.absent else MIN_OBJECT_PIXELS
        return object_pixels >= least and contrast >= MIN_CONTRAST

    def verdict(self, answers: Sequence[float]) -> bool | None:
        """Whether a picture fits, by the probabilities of "yes" for `questions`; None: unsure."""
        shown, *absent = answers
        if any(each > UNSURE for each in absent):
            return False
        if shown == UNSURE:
            return None
        if shown < UNSURE:
            # A model that does not even see the detector's person cannot read this picture.
            return None if self.shown == _PERSON else False
        return True if all(each < MAX_ABSENT for each in absent) else None


def word_question(text: str) -> str:
    """Make a text such as "is the door open" a question for a model."""
    return f"{capitalise(_tidy(text))}? Answer yes or no."


def read_answer(yes: float) -> bool | None:
    """The answer to a question about a whole picture; None: unsure."""
    return yes > UNSURE if max(yes, 1 - yes) >= _MIN_SURE else None


def _tidy(text: str) -> str:
    """One line, without the brackets in which servers look for a model's special tokens."""
    plain = (c if c.isalnum() or c in "'-,&\"" else " " for c in text.replace("\u2019", "'"))
    return " ".join("".join(plain).split())
