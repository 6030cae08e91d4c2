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
    """The check ends once it has this number of matches; None checks all candidates."""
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
    """An open question about an event or a moment."""

    limit_s: float
    language: str
    spent_tokens: int = 0
    sent_count: int = 0
    """Both as in `PictureRequest`."""
    question: str = ""
    """In the asker's words. Empty: what is the object of the event doing?"""


@dataclass(frozen=True, slots=True)
class CameraMoment:
    """A time in the footage of a camera."""

    camera: str
    at_us: int | None
    """None: now."""


@dataclass(frozen=True, slots=True, kw_only=True)
class ActionCaption:
    """A sentence of the vision-language model, or why there is none."""

    text: str = ""
    language: str = ""
    model: str = ""
    picture_count: int = 0
    problem: str = ""
    """The model is `missing`, `blind`, `outdated`, `late` or has `failed`; a `limit`; a poor
    `picture`; no `footage` of a moment; a silent or older `region`."""
    spent_tokens: int = 0
    """An estimate; 0 for the built-in model."""
    at_us: int = 0
    """The time of the main picture; 0 if the model got none."""
    is_masked: bool = False
    """The caller has masks at this camera, so what the model misses may be hidden."""
