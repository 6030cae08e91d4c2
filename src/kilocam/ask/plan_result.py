"""The events that match a plan, with the coverage behind them."""

from collections.abc import Sequence
from dataclasses import dataclass, replace

from kilocam.ask.coverage import UnanalysedAudio
from kilocam.ask.coverage_text import (
    describe_missing,
    is_complete,
    is_mostly_erased,
    is_mostly_unseen,
    is_unrecorded,
    lacks_analysis,
)
from kilocam.ask.headline import Doubt, mark_doubt
from kilocam.ask.plan import QuestionPlan
from kilocam.ask.text_format import join_parts, join_words
from kilocam.ask.types import CameraCoverage
from kilocam.core.languages import translate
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
    is_judged: bool = False
    """A model has chosen the events by their pictures."""
    uncountable: Sequence[str] = ()
    """The lines of the plan that have missed many."""

    @property
    def is_minimum(self) -> bool:
        """Whether more events exist than were found, for certain."""
        return self.is_partial or bool(self.uncountable)

    @property
    def is_complete(self) -> bool:
        """Whether the time is fully recorded and analysed, and its lines could count."""
        return not self.is_minimum and is_complete(self.coverage, self.cameras)

    @property
    def is_unrecorded(self) -> bool:
        """Whether there is no footage of the time at all."""
        return self.from_us is not None and is_unrecorded(self.coverage, self.cameras)

    @property
    def is_mostly_erased(self) -> bool:
        """Whether too much was erased for a denial."""
        return is_mostly_erased(self.coverage)

    @property
    def is_mostly_unanalysed(self) -> bool:
        """Whether too little was seen for a denial, and footage exists that was not analysed."""
        return is_mostly_unseen(self.coverage) and lacks_analysis(self.coverage)

    @property
    def may_deny(self) -> bool:
        """Whether an answer may call absent what the matches lack."""
        return not (self.is_minimum or self.is_mostly_unanalysed)

    @property
    def blind_text(self) -> str:
        """The sentence that leads if too little was seen for a denial; else empty."""
        if self.is_mostly_erased:
            return translate("Footage of that time was erased, so I can't tell.")
        if self.is_unrecorded:
            return translate(
                "Nothing was recorded{where}{when}, so I can't tell.",
                where=f" {self.where}".rstrip(),
                when=f" {self.when}".rstrip(),
            )
        has_time = self.from_us is not None
        if self.is_mostly_unanalysed or (has_time and is_mostly_unseen(self.coverage)):
            return translate("Most of that time was not recorded or not analysed, so I can't tell.")
        return ""

    @property
    def unknown_text(self) -> str:
        """What a summary says in place of a denial if footage was not analysed; else empty."""
        if not lacks_analysis(self.coverage):
            return ""
        return self.blind_text or translate(
            "Some footage of that time is not analysed, so I can't tell about all of it."
        )

    @property
    def missing_text(self) -> str:
        """Description of missing footage and analysis; empty if nothing is missing."""
        if self.is_complete or self.has_said_missing:
            return ""
        if not self.uncountable:
            return describe_missing(self.coverage, self.cameras)
        doubt = translate(
            "Much moved across {lines} that the detector did not find, so more will have crossed; "
            "a lower camera or a larger detector helps.",
            lines=join_words(self.uncountable),
        )
        return join_parts(
            mark_doubt(Doubt.UNCHECKED, doubt), replace(self, uncountable=()).missing_text
        )
