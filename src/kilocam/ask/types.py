"""Types of questions and answers: steps, citations, coverage and replies."""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from datetime import tzinfo
from typing import Literal
from uuid import UUID

from kilocam.alerts.condition import Condition
from kilocam.ask.public_plan import Plan
from kilocam.ask.public_results import MAX_TURN_EVENTS, MAX_TURN_LENGTH, Statement, ToolResult, Turn
from kilocam.core.languages import ENGLISH
from kilocam.events.reports.story.facts import StoryFacts
from kilocam.events.reports.story.importance import Importance
from kilocam.events.reports.story.sentences import StoryClause
from kilocam.events.types import Event

BUILT_IN = "built-in"
"""Author of answers without a language model."""
Verdict = Literal["", "yes", "no", "cannot tell"]


@dataclass(frozen=True, slots=True, kw_only=True)
class Question:
    """A sentence, or a plan in its place, with what the client knows of the user."""

    text: str = ""
    plan: Plan | None = None
    previous: Plan | None = None
    """The plan of the answer before."""
    history: Sequence[Turn] = ()
    zone: tzinfo | None = None
    language: str = ""
    """For a sentence whose language is unclear."""
    last_visit_us: int | None = None
    is_alert: bool = False
    """`text` is an alert, even without words such as "tell me when"."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Step:
    """One step towards an answer."""

    action: str
    """The endpoint, or `read`, `wait`, `look`, `model`, `tool`."""
    arguments: Mapping[str, object] = field(default_factory=dict)
    result: str
    """The result in a few words, without text from cameras."""


ReportStep = Callable[[Step], None]


@dataclass(frozen=True, slots=True, kw_only=True)
class Citation:
    """Footage that supports an answer; times as the API writes them."""

    camera: str
    start: str
    end: str
    event_id: str
    clip_url: str
    snapshot_url: str = ""


@dataclass(frozen=True, slots=True, kw_only=True)
class CurrentPicture:
    """The picture of a camera that answers a question about now."""

    camera: str
    at_us: int | None = None
    """None: no model has seen it, so the newest one is meant."""


SectionKind = Literal[
    "important", "incidents", "routine", "unusual", "alerts", "speech", "totals", "gaps"
]


@dataclass(frozen=True, slots=True)
class SummaryLine:
    """An incident of a summary."""

    facts: StoryFacts
    story: Sequence[StoryClause]
    importance: Importance

    @property
    def event(self) -> Event:
        """The one that the story is about."""
        return self.facts.events[0]


@dataclass(frozen=True, slots=True, kw_only=True)
class SummarySection:
    """One part of a summary."""

    kind: SectionKind
    text: str
    events: Sequence[Event] = ()
    stories: Sequence[Sequence[StoryClause]] = ()
    """The incidents with which `text` ends."""
    lines: Sequence[SummaryLine] = ()
    """The same incidents, in parts."""


@dataclass(frozen=True, slots=True, kw_only=True)
class CoverageGap:
    """Time without footage, with its cause."""

    start_us: int
    end_us: int
    cause: str


@dataclass(frozen=True, slots=True, kw_only=True)
class CameraCoverage:
    """What was recorded and analysed of one camera in the time of a question."""

    camera: str
    start_us: int
    end_us: int
    recorded: float | None
    """Share of the time; None if it is unknown, with the reason in `problem`."""
    gaps: tuple[CoverageGap, ...] = ()
    looked: int = 0
    """Analysed windows in the whole hours around the time."""
    skipped: Mapping[str, int] = field(default_factory=dict)
    """Skipped windows by reason."""
    problem: str = ""
    unanalysed_us: int = 0
    """Footage that waits for analysis, or in which the classes were switched off."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Suggestion:
    """A question that works, in place of a refused one."""

    label: str
    """The name of a camera to choose, or else the question."""
    question: str


@dataclass(frozen=True, slots=True, kw_only=True)
class Reply:
    """The answer to a question."""

    answer: str
    """The whole text: `headline`, `doubt`, and then the details."""
    headline: str = ""
    """The sentence that answers; empty if `answer` is not divided."""
    doubt: str = ""
    """The main reason why it may be wrong or incomplete."""
    verdict: Verdict = ""
    """Of a question for yes or no."""
    read_as: str = ""
    """The sentence that was answered, if it was corrected or reworded."""
    suggestions: tuple[Suggestion, ...] = ()
    citations: tuple[Citation, ...] = ()
    coverage: str
    cameras: tuple[CameraCoverage, ...] = ()
    """Coverage of at most `MAX_CAMERAS` cameras."""
    refused: bool = False
    """The text is no answer but the reason why there is none."""
    by: str = BUILT_IN
    """The model that judged pictures or reworded the question."""
    plan: Plan | None = None
    """None if the question was not understood."""
    condition: Condition | None = None
    """Of a proposed alert."""
    language: str = ENGLISH
    unchecked: int = 0
    """Candidates that may change the answer, and that no model has seen."""
    missing_model: str = ""
    """The model of the catalogue that could judge the rest of the question."""
    sections: tuple[SummarySection, ...] = ()
    pictures: tuple[CurrentPicture, ...] = ()
    unknown_things: tuple[str, ...] = ()
    """Ids of the cited events that are no matches, but may be: no model could tell what moved."""
    silent_regions: Sequence[str] = ()
    statements: tuple[Statement, ...] = ()
    """The checked words of a model, with which `answer` begins."""
    results: tuple[ToolResult, ...] = ()
    """Of the tools that a model has called."""

    def as_turn(self, question: str) -> Turn:
        """What a follow-up needs of it."""
        handles = {handle for each in self.statements for handle in each.handles}
        named = [row for each in self.results for row in each.footage if row.handle in handles]
        # The examples of a count are not what "he" means.
        ids = dict.fromkeys(UUID(e.event_id) for e in named or self.citations if e.event_id)
        return Turn(
            question=question,
            answer=self.answer[:MAX_TURN_LENGTH],
            event_ids=tuple(ids)[:MAX_TURN_EVENTS],
            used_tools=bool(self.results),
        )
