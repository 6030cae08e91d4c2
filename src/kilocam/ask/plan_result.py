"""The events that match a plan, with the coverage behind them."""

from collections.abc import Sequence
from dataclasses import dataclass

from kilocam.ask.coverage import UnanalysedAudio
from kilocam.ask.coverage_text import describe_missing, is_complete
from kilocam.ask.plan import QuestionPlan
from kilocam.ask.types import CameraCoverage
from kilocam.events.types import Event

MAX_CITATIONS = 10


@dataclass(frozen=True, slots=True, kw_only=True)
class PlanResult:
    """Events that match a plan, with their coverage."""

    plan: QuestionPlan
    events: Sequence[Event]
    """Newest first."""
    has_all: bool
    """Whether these are all matches."""
    where: str
    when: str
    coverage: tuple[CameraCoverage, ...] = ()
    cameras: int = 0
    """Number of cameras whose coverage matters."""
    checked_us: tuple[int, int] = (0, 0)
    """The time of the coverage."""
    unanalysed_audio: Sequence[UnanalysedAudio] = ()
    """Sound that was not analysed yet when the events were read."""
    from_us: int | None = None
    to_us: int
    has_said_missing: bool = False
    """An earlier part of the answer has said what is missing."""
    is_partial: bool = False
    """A region did not answer, so every number is a minimum."""

    @property
    def is_complete(self) -> bool:
        """Whether the time is fully recorded and analysed."""
        return not self.is_partial and is_complete(self.coverage, self.cameras)

    @property
    def missing_text(self) -> str:
        """Description of missing footage and analysis; empty if nothing is missing."""
        if self.is_complete or self.has_said_missing:
            return ""
        return describe_missing(self.coverage, self.cameras)
