"""What callers ask of the picture check, and what they get."""

from collections.abc import Callable, Sequence
from dataclasses import dataclass, field

from kilocam.events.types import Event


@dataclass(frozen=True, slots=True, kw_only=True)
class PictureRequest:
    """Which of these events fit a description?"""

    events: Sequence[Event]
    description: str
    """Such as "a woman holding a black bag" or "a worker without a helmet"."""
    is_english: bool = True
    """False: only the text-image model can read the description."""
    limit_s: float
    enough: int | None = None
    """The check ends after so many matches."""
    in_order: bool = False
    """Candidates are checked in the order of `events`, not the most likely first."""
    spent_tokens: int = 0
    """The part of `llm.tokens_per_question` that the question has used already."""
    sent_count: int = 0
    """Pictures that its earlier requests have sent; they count towards the same limits."""
    is_for_alert: bool = False
    """The text-image model rejects nothing, because alerts ask only the vision-language model."""


@dataclass(frozen=True, slots=True, kw_only=True)
class PictureResult:
    """What models say of the events of a request; each event is in one of the four fields."""

    confirmed: tuple[Event, ...] = ()
    """The vision-language model says yes."""
    clearest: Event | None = field(default=None, compare=False)
    """The first of those with the surest yes."""
    likely: tuple[Event, ...] = ()
    """Good matches of the text-image model, which the vision-language model has not decided."""
    rejected_count: int = 0
    unchecked_count: int = 0
    unclear_count: int = 0
    """Those of the unchecked whose picture is gone, hidden or too poor; asking again is in vain."""
    rejected_ids: tuple[str, ...] = field(default=(), compare=False)
    unsure_ids: tuple[str, ...] = field(default=(), compare=False)
    """Those that the vision-language model could not decide, and a model takes for possible."""
    sent_count: int = field(default=0, compare=False)
    """Pictures that the vision-language model got."""
    models: tuple[str, ...] = ()
    """Names of the models that judged; the one that decides comes last."""
    problem: str = ""
    """Why a model failed."""

    @property
    def only_ranked(self) -> list[Event]:
        """Those of the likely ones about which the vision-language model has said nothing."""
        return [each for each in self.likely if each.id not in self.unsure_ids]


ReportProgress = Callable[[PictureResult], None]
"""Gets the result so far."""


@dataclass(frozen=True, slots=True, kw_only=True)
class PictureModels:
    """Names of the models that can judge pictures now; empty if there is none."""

    text_image: str = ""
    vision: str = ""


@dataclass(frozen=True, slots=True, kw_only=True)
class ActionRequest:
    """What is the object of an event doing?"""

    limit_s: float
    language: str
    spent_tokens: int = 0
    sent_count: int = 0
    """Both as in `PictureRequest`."""


@dataclass(frozen=True, slots=True, kw_only=True)
class ActionCaption:
    """A sentence of the vision-language model, or why there is none."""

    text: str = ""
    language: str = ""
    model: str = ""
    picture_count: int = 0
    problem: str = ""
    """The model is `missing`, `outdated`, `late` or has `failed`; a `limit`; a poor `picture`."""
