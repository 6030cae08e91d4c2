"""A vision-language model at an OpenAI-compatible endpoint, within the limits of the settings."""

from collections.abc import Sequence
from dataclasses import dataclass

from kilocam.core.settings import LlmSettings
from kilocam.llm.client import LanguageModel
from kilocam.llm.requests import PictureQuestion
from kilocam.llm.yes_no import ANSWER_TOKENS
from kilocam.visual_search.picture_checks.questions import UNSURE

TOKENS_PER_PICTURE = 1_200
"""An upper estimate: OpenAI's gpt-4o counts 1105 for a picture of six tiles."""
CAPTION_TOKENS = 80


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
        tokens = sum(TOKENS_PER_PICTURE + len(each) // 4 + ANSWER_TOKENS for each in questions)
        left = max(0, self.settings.tokens_per_question - spent_tokens)
        return min(self.settings.looks, left // tokens)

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
