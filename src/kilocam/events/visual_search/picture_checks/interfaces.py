"""What the picture check needs of models and of footage."""

from collections.abc import Awaitable, Callable, Collection, Mapping, Sequence
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Protocol

from kilocam.events.kinds.analysis_results import EmbeddingOutcome
from kilocam.events.types import Event

if TYPE_CHECKING:
    from kilocam.media.codecs import ObjectCrop


class VisionModel(Protocol):
    """A vision-language model: the built-in one, or one at an endpoint."""

    parallel_count: int
    """Pictures that it takes at the same time."""
    is_small: bool
    """It writes only English, and about one picture."""

    @property
    def is_blind(self) -> bool:
        """Its server has lately said that it takes no pictures."""

    @property
    def takes_one_picture(self) -> bool:
        """Of several pictures, `caption` shows it only the first."""

    def name(self) -> str:
        """For users; empty while the model is not installed."""

    def reference(self) -> str:
        """Stored answers are valid for as long as this stays the same."""

    def max_pictures(self, questions: Sequence[str], spent_tokens: int, /) -> int | None:
        """How many pictures one request of a user may send; None: any number."""

    async def ask(
        self, jpeg: bytes, questions: Sequence[str], /, *, is_urgent: bool = False
    ) -> Sequence[float]:
        """The probability of "yes" for each question; raises `KilocamError`."""

    async def caption(self, jpegs: Sequence[bytes], question: str, /) -> str:
        """Its answer in words; empty if it cannot write. Raises `KilocamError`."""

    def keep_loaded(self) -> None:
        """Begin to load the model, and keep it in memory for a while."""


class ObjectClassifier(Protocol):
    """Tells classes apart by the embeddings of one text-image model."""

    @property
    def model(self) -> str:
        """Its reference."""

    def classify(self, crop: EmbeddingOutcome) -> dict[str, float] | None:
        """The probability of each label, except those of bags; the rest to 1 is scenery."""


@dataclass(frozen=True, slots=True, kw_only=True)
class PermittedPictures:
    """The pictures of events, as one caller may see them."""

    tenant: str
    crop: Callable[[Event], Awaitable[ObjectCrop]]
    """Cuts an event's object out of its best picture; raises `KilocamError` or `OSError`."""
    scene: Callable[[str, int | None], Awaitable[tuple[ObjectCrop, int]]]
    """The same for the whole picture of a camera at a time, or the newest; with its own time."""
    masks: Mapping[str, str] = field(default_factory=dict)
    """By id of the events whose crops may have a hidden part: the name of the masks."""
    masked_cameras: Collection[str] = ()
