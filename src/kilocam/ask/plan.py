"""The plan of a question: intent, filters and words."""

import itertools
from collections.abc import Sequence
from dataclasses import dataclass, field, replace
from enum import StrEnum
from typing import Literal, Self

from kilocam.alerts.condition import Condition
from kilocam.core.languages import translatable
from kilocam.core.schedules.weekly import ActiveTimes
from kilocam.core.types.plates import PlateFilter
from kilocam.events.errors import InvalidEventRequest
from kilocam.events.phrases import Phrase, extract_phrases
from kilocam.events.search.lexicon import CLASS_GROUPS, CYCLIST
from kilocam.events.search.vocabulary import (
    ANY_PERSON_WORDS,
    CLOTHING_WORDS,
    MOVEMENT_WORDS,
    PERSON_WORDS,
)
from kilocam.events.types import Event
from kilocam.events.visual_search.states.periods import is_state_change

PRESENT_US = 30_000_000
"""An event that ended so recently still goes on; analysis takes some time, too."""
STILL_EXTRA_US = 60_000_000
"""Extra time for objects that do not move: they are reported every 30 s, some seconds late."""
_MAX_QUERY_LENGTH = 500
"""Longest query of a text search."""
MAX_REMAINDER_WORDS = 40
MAX_SEARCH_WORDS = 15
MAX_STAY_S = 86_400
RELATED_WITHIN_S = 600
"""One thing follows another within this time, unless the question names one."""
NO_CONDITION = Condition()
RECOGNISED_FIELDS = ("sounds", "state_box", "states", "faces", "names")
"""The fields of `further` that name a subject, as a class does."""
Topic = Literal["", "help", "oldest footage"]
TEXT_CLASSES = frozenset({"speech", "text"})
EXAMPLES = translatable(
    "You can ask, for example: 'how many people were here today?', 'when was the last car here?' "
    "or 'what was recorded yesterday?'"
)


class Intent(StrEnum):
    """What the question wants to know about the events."""

    COUNT = "count"
    PEAK = "most at once"
    FIND = "find"
    ANY = "any"
    FIRST = "first"
    LAST = "last"
    WHEN = "when"
    HOW_LONG = "how long"
    WHICH_CAMERA = "which camera"
    COLOUR = "colour"
    QUOTE = "quote"
    SUMMARY = "summary"
    COVERAGE = "coverage"
    CAMERAS = "cameras"
    EVENT = "event"
    SIMILAR = "similar"
    ALERT = "alert"
    BUSIEST = "busiest"
    COMPARE = "compare"
    LOOK_NOW = "look now"


FOOTAGE_INTENTS = (Intent.COVERAGE, Intent.CAMERAS)
"""These ask about cameras and their footage, not about events."""


class UnsupportedQuestion(InvalidEventRequest):
    """The built-in planner cannot answer the question; the text says what it can answer."""


class ImpossibleQuestion(UnsupportedQuestion):
    """No other wording can help: it asks for an action, a name or the future."""


class UnclearQuestion(UnsupportedQuestion):
    """The words `typed` may mean each of `choices`; the text asks which one."""

    def __init__(self, text: str, typed: str = "", choices: Sequence[str] = ()) -> None:
        super().__init__(text)
        self.typed, self.choices = typed, choices


class UnknownCameraQuestion(UnclearQuestion):
    """The question names an unknown camera; the text asks which one is meant."""


class UnusableAlert(ImpossibleQuestion):
    """The sentence is understood, but its alert lacks something; the text says what."""


@dataclass(frozen=True, slots=True, kw_only=True)
class QuestionPlan:
    """The plan of a question."""

    intent: Intent
    labels: tuple[str, ...] = ()
    class_words: tuple[str, ...] = field(default=(), compare=False)
    """The words that `labels` stand for, as they were written."""
    together: tuple[tuple[str, ...], ...] = ()
    """Labels of each of several things that a yes or no question needs: "a person with a dog"."""
    cameras: tuple[str, ...] = ()
    groups: tuple[str, ...] = field(default=(), compare=False)
    """The groups by which some of `cameras` were named."""
    places: tuple[str, ...] = field(default=(), compare=False)
    """`cameras` as they were named: ids, and a text for each group."""
    place_words: frozenset[str] = field(default=frozenset(), compare=False)
    """The words with which `cameras` were named."""
    from_us: int | None = None
    to_us: int | None = None
    remainder: tuple[str, ...] = field(default=(), compare=False)
    """The words that no other field says. `apply_remainder` derives colours, words, phrases,
    looks, the description and more from them."""
    colours: tuple[str, ...] = ()
    any_colour: bool = False
    """One of `colours` is enough."""
    words: tuple[str, ...] = ()
    """Other words, which are searched in OCR text, transcripts and captions."""
    phrases: tuple[str, ...] = ()
    """Words in quotation marks, which are searched as they are."""
    plates: PlateFilter | None = None
    plate_description: str = ""
    """`plates` in words: "the plate AB 123"."""
    plate_words: str = ""
    """The plate, name or list as it was asked for; `resolve_plates` makes `plates` of it."""
    event: str = ""
    """The id of the one event that the question is about."""
    cited: str = ""
    """The id of the answer's first citation, which "it" means in the next question."""
    route: Literal["", "after", "before"] = ""
    """`SIMILAR`, `FIRST` and `LAST` ask only for events after or before `event`."""
    neighbour: Event | None = None
    """For `FIRST` and `LAST` with a `route`: `event`, once it is read."""
    rules: bool = False
    """The question may name a zone or a line."""
    motion: tuple[str, ...] = ()
    """Words for movement, which events do not distinguish."""
    looks: tuple[str, ...] = ()
    """Words for men, women and clothes; events have only colours."""
    body_styles: tuple[str, ...] = ()
    """Words such as "van"; events say only "car"."""
    direction: str = ""
    """Direction of a line crossing: `left_to_right`, `right_to_left`."""
    one: bool = False
    """The question is about one person, described by clothes."""
    newest: bool = False
    """Only the newest match counts."""
    newest_first: bool = False
    """The question names a time, and asks for its recent events."""
    ever: bool = False
    """Without a time, all stored events count, not only those of the last day."""
    now: bool = False
    """The question is about now; `from_us` is a moment ago."""
    present: bool = False
    """The question names no time and says "is", so events that go on matter."""
    description: str = ""
    """What only pictures show, with its subject: "a worker without a helmet". For `LOOK_NOW` it is
    the question: "is the garage door open"."""
    is_foreign: bool = False
    """`description` is not, or not all, English."""
    is_name: bool = False
    """`words` may be somebody's name, which no picture is asked for."""
    unseen: str = ""
    """A part that no single picture shows, such as "leaves"; matches may then be something else."""
    zones: tuple[str, ...] = ()
    hours: ActiveTimes | None = None
    guesses_hours: bool = field(default=False, compare=False)
    """The words for `hours` can also mean other times, so an alert must name its reading."""
    min_seconds: int = 0
    """Objects count only if they stay at least this number of seconds."""
    versus: QuestionPlan | None = None
    """The other side of `COMPARE`; it differs in time, cameras or classes."""
    unit: Literal["hour", "day", "camera"] = "hour"
    """What `BUSIEST` looks for."""
    fewest: bool = False
    """`BUSIEST` asks for the quietest, `COMPARE` whether there were fewer."""
    away: bool = False
    """The time is that in which the user was away. For `ALERT`: it names a mode, home or away."""
    unusual: bool = False
    """`SUMMARY` asks only for the unusual."""
    action: bool = False
    """`EVENT` and `SUMMARY` ask what somebody is doing: in `event`, or else the newest match."""
    look: str = ""
    """An open question for the vision model, about `event` or else the newest match."""
    limit: int = 0
    """The number of events that `FIND` lists, the newest first; 0 if the question names none."""
    topic: Topic = ""
    """`CAMERAS` asks what can be asked, or how old the footage is."""
    asks_who: bool = False
    """The question asks who somebody is, or who was there."""
    further: Condition = NO_CONDITION
    """The parts of an alert's condition that no other field has, such as the hit of a rule."""
    per: Literal["", "hour", "day", "camera"] = ""
    """`COUNT` gives a number for each; with `fewest`, it asks for those without any."""
    related: RelatedEvent | None = None
    changes: bool = False
    """A box must change to its state: "was it opened?", not "was it open?"."""

    def without_recognition(self) -> Self:
        """The plan without its sounds, states, parcels, faces and names."""
        empty = {name: getattr(NO_CONDITION, name) for name in RECOGNISED_FIELDS}
        versus = self.versus and self.versus.without_recognition()
        return replace(self, further=self.further.model_copy(update=empty), versus=versus)

    @property
    def is_recognised(self) -> bool:
        """Whether it names a sound, a state, a parcel, a face or a name."""
        return any(getattr(self.further, name) for name in RECOGNISED_FIELDS)

    @property
    def is_about_sounds(self) -> bool:
        """Whether it asks for some sounds, or for all."""
        return bool(self.further.sounds) or self.labels == ("sound",)

    @property
    def is_about_parcels(self) -> bool:
        """States without a box are those of parcels."""
        return bool(self.further.states) and not self.further.state_box

    @property
    def has_conditions(self) -> bool:
        """Whether a question has a part that `ConditionChecks` applies."""
        further = self.without_recognition().further
        return self.intent is not Intent.ALERT and bool(self.related or further != NO_CONDITION)

    @property
    def may_name_rules(self) -> bool:
        """Whether some of its words may mean a drawn zone or line."""
        return bool(self.rules or self.words or self.direction)

    @property
    def has_words(self) -> bool:
        """Whether it names something that the fields of an event do not tell."""
        return bool(self.text or self.unseen or self.description)

    @property
    def may_need_pictures(self) -> bool:
        """Whether only a picture may tell a match. A cyclist can have the track of a bicycle."""
        return bool(self.description) or self.labels == (CYCLIST,)

    @property
    def may_deny_more(self) -> bool:
        """Whether an answer with matches may also say that something was not there."""
        is_extreme = self.intent in (Intent.FIRST, Intent.LAST)
        return self.intent is Intent.ANY or is_extreme or self.present or bool(self.together)

    def with_further(self, **fields: object) -> Self:
        """The plan with these fields in `further`, as far as they are not empty."""
        filled = {name: value for name, value in fields.items() if value}
        return replace(self, further=self.further.model_copy(update=filled))

    @property
    def class_names(self) -> tuple[str, ...]:
        """Classes and groups of the question; groups where all their labels are named."""
        return group_labels(self.labels)

    @property
    def candidate_labels(self) -> tuple[str, ...]:
        """The classes whose pictures are checked. Detectors take many vans for trucks."""
        is_van = self.description and "car" in self.labels and "van" in self.body_styles
        return tuple(sorted({*self.labels, "truck"})) if is_van else self.labels

    @property
    def filters_after_reading(self) -> bool:
        """Whether it has conditions that a list of events cannot apply."""
        return any((self.colours, self.description, self.hours, self.min_seconds, self.neighbour))

    @property
    def searches_text(self) -> bool:
        """Whether its words are those of a sign, of speech or of a sound."""
        return bool({"sound", *TEXT_CLASSES} & set(self.labels))

    @property
    def is_uncertain(self) -> bool:
        """Whether matches may be something else than the question means.

        Events show neither women nor hats, nor who ran. Somebody who mentions a fire did not see
        one.
        """
        looks = set(self.looks)
        if self.unseen or self.body_styles or "without" in self.description.split():
            return True
        return not self.one and bool(
            (self.words and not self.labels)
            or looks & (PERSON_WORDS - ANY_PERSON_WORDS)
            or (looks & CLOTHING_WORDS and not self.colours)
            or MOVEMENT_WORDS & set(self.motion)
        )

    @property
    def text(self) -> str:
        """`words` and `phrases` as a query of a text search."""
        return " ".join([*self.words, *(f'"{phrase}"' for phrase in self.phrases)])

    @property
    def parsed_phrases(self) -> tuple[Phrase, ...]:
        """`phrases`, without those that have no letter or digit."""
        return tuple(each for text in self.phrases for each in extract_phrases(f'"{text}"')[1])

    @property
    def full_text(self) -> str:
        """`text` with all spellings of its phrases, if they fit into a query."""
        if len(self.parsed_phrases) < len(self.phrases):
            return self.text
        combinations = itertools.product(
            *(phrase.quoted_spellings for phrase in self.parsed_phrases)
        )
        query = " or ".join(" ".join([*self.words, *combination]) for combination in combinations)
        return query if len(query) <= _MAX_QUERY_LENGTH else self.text

    def matches_event(self, event: Event) -> bool:
        """Whether an event matches the filters that a list of events does not have.

        Phrases must be in OCR text, transcripts or captions, not in a camera's name. If the
        question is about now, the event must still go on.
        """
        colour_matches = [colour in event.colours for colour in self.colours]
        text = f"{event.text}\n{event.description}"
        return (
            (not colour_matches or (any if self.any_colour else all)(colour_matches))
            and all(phrase.is_in(text) for phrase in self.parsed_phrases)
            and (not self.now or is_present(event, self.to_us or 0))
            and (not (self.changes and event.state_box) or is_state_change(event.id))
            and self._is_beyond_neighbour(event)
        )

    def last_us(self, event: Event) -> int:
        """The time by which the last event is chosen. Neighbours are in the order of arrival."""
        return event.start_us if self.neighbour else event.end_us

    def _is_beyond_neighbour(self, event: Event) -> bool:
        if self.neighbour is None:
            return True
        own, other = ((each.start_us, each.id) for each in (event, self.neighbour))
        return own > other if self.route == "after" else own < other


@dataclass(frozen=True, slots=True, kw_only=True)
class RelatedEvent:
    """One thing after another: "a person at the door after a car in the driveway"."""

    other: QuestionPlan
    """Its classes, cameras, zones and colours. Without cameras, it may be anywhere."""
    order: Literal["after", "before"]
    """A match begins after, or before, the start of the other event."""
    within_s: int = RELATED_WITHIN_S

    @classmethod
    def of(cls, plan: QuestionPlan, order: Literal["after", "before"], within_s: int) -> Self:
        """Keep only those parts of a plan that the other event can have."""
        other = QuestionPlan(
            intent=Intent.FIND,
            labels=plan.labels,
            cameras=plan.cameras,
            places=plan.places,
            zones=plan.zones,
            colours=plan.colours,
            remainder=plan.colours,
        )
        return cls(other=other, order=order, within_s=within_s)


def is_present(event: Event, now_us: int) -> bool:
    """Whether an event went on at a moment, as far as footage was analysed by then."""
    return event.end_us >= now_us - PRESENT_US - event.still * STILL_EXTRA_US


def group_labels(labels: Sequence[str]) -> tuple[str, ...]:
    """Return groups whose labels are all named, the largest first, and the other labels."""
    left, found = set(labels), []
    for name in sorted(CLASS_GROUPS, key=lambda each: (-len(CLASS_GROUPS[each]), each)):
        if set(CLASS_GROUPS[name]) <= left:
            left -= set(CLASS_GROUPS[name])
            found.append(name)
    return (*found, *sorted(left))
