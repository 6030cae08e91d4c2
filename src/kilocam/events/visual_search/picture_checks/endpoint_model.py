"""A vision-language model at an OpenAI-compatible endpoint, within the limits of the settings."""

import re
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field, replace

from kilocam.core import MINUTE_US, Clock, SystemClock
from kilocam.core.llm import LlmError, LlmFailure, PictureQuestion
from kilocam.core.llm.client import LanguageModel
from kilocam.core.settings import LlmSettings
from kilocam.events.visual_search.picture_checks.questions import (
    UNSURE,
    PictureConditions,
    estimate_tokens,
)
from kilocam.events.visual_search.picture_checks.sight_check import sees_pictures

CAPTION_TOKENS = 120
_BLIND_US = 30 * MINUTE_US
"""Then it is tried again: its server may have loaded another model."""
_NO_PICTURES = re.compile(
    r"image input|not (?:a |support )multi-?modal|not support (?:image|vision)|at most 0 image"
    r"|image_url is only supported|(?:unknown variant|unsupported content).{0,20}image_url"
    r"|content must be a string",
    re.IGNORECASE,
)
"""How llama.cpp, Ollama, vLLM, OpenAI and others refuse all pictures, with status 4xx or 500."""


def estimate_further_tokens(description: str) -> int:
    """Of a picture's questions after the first. A later, cheaper check must count them too."""
    conditions = replace(PictureConditions.parse(description), is_strict=True)
    return estimate_tokens(conditions.questions[1:])


@dataclass(slots=True)
class EndpointVisionModel:
    """A `VisionModel`."""

    chat: LanguageModel
    settings: LlmSettings
    parallel_count: int = 4
    is_small: bool = False
    clock: Clock = field(default_factory=SystemClock)
    _blind_until_us: int = 0
    _sees_until_us: int = 0

    @property
    def is_blind(self) -> bool:
        """Its server has lately said that it takes no pictures."""
        return self.clock.monotonic_us() < self._blind_until_us

    @property
    def takes_one_picture(self) -> bool:
        """Its server has lately failed with several."""
        return self.chat.takes_one_picture

    def name(self) -> str:
        """Its name at the endpoint; empty if the limits allow no picture."""
        return self.settings.model if self.max_pictures([""], 0) else ""

    def reference(self) -> str:
        """With the host, because some servers ignore the name."""
        return self.chat.endpoint.label

    def max_pictures(self, questions: Sequence[str], spent_tokens: int) -> int:
        """By `looks_per_question` and `tokens_per_question`. Each question sends the picture."""
        left = max(0, self.settings.tokens_per_question - spent_tokens)
        return min(self.settings.looks, left // estimate_tokens(questions))

    async def ask(
        self, jpeg: bytes, questions: Sequence[str], *, is_urgent: bool = False
    ) -> Sequence[float]:
        """The probability of "yes" for each question; raises `LlmError`."""
        del is_urgent  # no request waits here
        with self._noting_refusal():
            answers = [await self.chat.ask_yes_no(jpeg, each) for each in questions]
            await self._check_sight()
        return [UNSURE if each is None else each for each in answers]

    async def caption(self, jpegs: Sequence[bytes], question: str) -> str:
        """Its answer about all pictures together; raises `LlmError`."""
        asked = PictureQuestion(
            text=question, jpeg=jpegs[0], further_jpegs=jpegs[1:], most_tokens=CAPTION_TOKENS
        )
        with self._noting_refusal():
            answer = await self.chat.ask(asked)
            await self._check_sight()
        return answer

    def keep_loaded(self) -> None:
        """The endpoint decides that."""

    async def _check_sight(self) -> None:
        """Too few tokens are only a hint, because some servers do not count those of pictures."""
        if self.clock.monotonic_us() < self._sees_until_us or not self.chat.may_drop_pictures:
            return
        if not await sees_pictures(self.chat):
            text = f"{self.chat.endpoint.label} drops pictures (it has no image input)"
            self.chat.report(error := LlmError(text, LlmFailure.REFUSED))
            raise error
        self._sees_until_us = self.clock.monotonic_us() + _BLIND_US

    @contextmanager
    def _noting_refusal(self) -> Iterator[None]:
        try:
            yield
        except LlmError as error:
            if _NO_PICTURES.search(str(error)):
                self._blind_until_us = self.clock.monotonic_us() + _BLIND_US
            raise
        self._blind_until_us = 0
