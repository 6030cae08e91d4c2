"""A vision-language model at an OpenAI-compatible endpoint, within the limits of the settings."""

from collections.abc import Sequence
from dataclasses import dataclass, replace

from kilocam.core.llm.client import LanguageModel
from kilocam.core.llm.requests import PictureQuestion
from kilocam.core.llm.yes_no import ANSWER_TOKENS
from kilocam.core.settings import LlmSettings
from kilocam.events.visual_search.picture_checks.questions import UNSURE, PictureConditions

TOKENS_PER_PICTURE = 1_200
"""An upper estimate: OpenAI's gpt-4o counts 1105 for a picture of six tiles."""
CAPTION_TOKENS = 80


def estimate_further_tokens(description: str) -> int:
    """Of a picture's questions after the first. A later, cheaper check must count them too."""
    conditions = replace(PictureConditions.parse(description), is_strict=True)
    return _estimate_tokens(conditions.questions[1:])


def _estimate_tokens(questions: Sequence[str]) -> int:
    return sum(TOKENS_PER_PICTURE + len(each) // 4 + ANSWER_TOKENS for each in questions)


@dataclass(slots=True)
class EndpointVisionModel:
    """A `VisionModel`."""

    chat: LanguageModel
    settings: LlmSettings
    parallel_count: int = 4
    is_small: bool = False

    def name(self) -> str:
        """Its name at the endpoint; empty if the limits allow no picture."""
        return self.settings.model if self.max_pictures([""], 0) else ""

    def reference(self) -> str:
        """With the host, because some servers ignore the name."""
        return self.chat.endpoint.label

    def max_pictures(self, questions: Sequence[str], spent_tokens: int) -> int:
        """By `looks_per_question` and `tokens_per_question`. Each question sends the picture."""
        left = max(0, self.settings.tokens_per_question - spent_tokens)
        return min(self.settings.looks, left // _estimate_tokens(questions))

    async def ask(
        self, jpeg: bytes, questions: Sequence[str], *, is_urgent: bool = False
    ) -> Sequence[float]:
        """The probability of "yes" for each question; raises `LlmError`."""
        del is_urgent  # no request waits here
        answers = [await self.chat.ask_yes_no(jpeg, each) for each in questions]
        return [UNSURE if each is None else each for each in answers]

    async def caption(self, jpegs: Sequence[bytes], question: str) -> str:
        """Its answer about all pictures together; raises `LlmError`."""
        return await self.chat.ask(
            PictureQuestion(
                text=question, jpeg=jpegs[0], further_jpegs=jpegs[1:], most_tokens=CAPTION_TOKENS
            )
        )

    def keep_loaded(self) -> None:
        """The endpoint decides that."""
