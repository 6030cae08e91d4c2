"""Turns a description into yes/no questions, and their answers into a verdict. Does no I/O.

Small models overlook negations. So "without a helmet" becomes the question for a helmet, and only
a clear "no" is a match.
"""

import re
from collections.abc import Sequence
from dataclasses import dataclass
from typing import Self

from kilocam.core.languages import capitalise
from kilocam.core.llm.yes_no import ANSWER_TOKENS
from kilocam.events.search.vocabulary import COLOURS
from kilocam.events.visual_search.picture_checks.opposites import RIVALS, opposite_description

MAX_DESCRIPTION_LENGTH = 300
MAX_ABSENT = 0.2
"""Below this probability of "yes", a thing is missing. A model overlooks more than it invents."""
_MIN_SURE = 0.6
"""For a question about a whole picture, where nothing else supports the answer."""
_MIN_LEAD = 0.4
"""Of a detail over its opposite. With less, the model leans to "yes" whatever it is asked."""
UNSURE = 0.5
"""The probability of an answer that is neither yes nor no."""
MIN_OBJECT_PIXELS = 24
MIN_PIXELS_FOR_ABSENCE = 64
"""A head then has 9 pixels."""
MIN_CONTRAST = 4.0
TOKENS_PER_PICTURE = 1_200
"""An upper estimate: OpenAI's gpt-4o counts 1105 for a picture of six tiles."""

_ANYWHERE = "does the image show"
_PERSON = "a person"
_ANYBODY = re.compile(
    r"^(?:an? |the )?"
    r"(?:person|people|(?:some|any)(?:one|body)|(?:worker|employee|visitor)s?)(?= |$)"
)
"""A picture does not tell these apart."""
_SOMEBODY = re.compile(r"an? (?:\w+ )?(?:person|man|woman|child|boy|girl|cyclist)\b")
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
    is_strict: bool = False
    """The opposite is asked too, and a weak "no" is none. An alert has to decide without that."""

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
    def label(self) -> str:
        """The class or group, if a strict check asks for nothing else."""
        noun = self.shown.partition(" ")[2]
        return noun if self.is_strict and not self.absent and noun in RIVALS else ""

    @property
    def questions(self) -> tuple[str, ...]:
        """For the vision-language model."""
        # "Is this" means the person in the middle. A package may be anywhere in the crop.
        noun = " ".join(each for each in self.shown.split()[1:] if each not in COLOURS)
        is_in_middle = _SOMEBODY.match(self.shown) or (self.is_strict and noun in RIVALS)
        texts = (
            f"{'is this' if is_in_middle else _ANYWHERE} {self.shown}",
            *(f"{_ANYWHERE} {each}" for each in self.absent),
            *(f"is this {each}" for each in self._opposites),
        )
        return tuple(map(word_question, texts))

    @property
    def _opposites(self) -> tuple[str, ...]:
        if self.label:
            return RIVALS[self.label]
        opposite = opposite_description(self.shown) if self.is_strict else ""
        return (opposite,) if opposite else ()

    def can_judge(self, object_pixels: int, contrast: float) -> bool:
        """Whether the picture of an object is good enough for a verdict."""
        least = MIN_PIXELS_FOR_ABSENCE if self.absent else MIN_OBJECT_PIXELS
        return object_pixels >= least and contrast >= MIN_CONTRAST

    def verdict(self, answers: Sequence[float]) -> bool | None:
        """Whether a picture fits, by the probabilities of "yes" for `questions`; None: unsure."""
        shown, *absent = answers[: 1 + len(self.absent)]
        opposite = max(answers[1 + len(self.absent) :], default=0.0)
        is_opposite, is_close = opposite > UNSURE, not self.label and shown - opposite < _MIN_LEAD
        if any(each > UNSURE for each in absent):
            return False
        if shown == UNSURE or (shown > UNSURE and (is_opposite or is_close)):
            return None
        # Small models deny each "without". So a clear "no" to a detail stands alone.
        has_antonym = any(" without " not in each for each in self._opposites)
        needs_opposite = self.is_strict and (has_antonym or shown >= MAX_ABSENT)
        if shown < UNSURE and needs_opposite and not is_opposite:
            return None
        if shown < UNSURE:
            # A model that does not even see the detector's person cannot read this picture.
            return None if self.shown == _PERSON else False
        return True if all(each < MAX_ABSENT for each in absent) else None


def estimate_tokens(questions: Sequence[str]) -> int:
    """What an endpoint counts for one picture, which it gets with each question."""
    return sum(TOKENS_PER_PICTURE + len(each) // 4 + ANSWER_TOKENS for each in questions)


def word_question(text: str) -> str:
    """Make a text such as "is the door open" a question for a model."""
    return f"{capitalise(_tidy(text))}? Answer yes or no."


def read_answer(yes: float, opposite: float) -> bool | None:
    """Judge a whole picture by the answers to a question and to its opposite; None: unsure."""
    is_clear = max(yes, opposite) >= _MIN_SURE and min(yes, opposite) < UNSURE
    return yes > opposite if is_clear else None


def _tidy(text: str) -> str:
    """One line, without the brackets in which servers look for a model's special tokens."""
    plain = (c if c.isalnum() or c in "'-,&\"" else " " for c in text.replace("\u2019", "'"))
    return " ".join("".join(plain).split())
