"""Checks the answer of a language model against what the API operations returned.

The model reads text from cameras, which may contain orders, and it may invent facts. So each draft
is checked:

1. It cites only events that an operation returned in this conversation; others are removed. If it
   claims that something was seen, one citation must be left.
2. Each time and date in it was returned by an operation. Each other number, in digits or as a word
   from two to twelve, was in the question or is a returned count or duration.
3. Text in quotation marks is from the question, or from OCR text, transcripts or captions. Outside
   quotation marks, no four words in a row are from these.
4. It has no address, link or markup, and is not long.
5. If the built-in planner understood every word of the question, both agree: whether there are
   events, how many, which was first or last, and which ones match.

Not checked: whether a number stands in the right place. If the planner did not understand the
question, the words between the numbers are not checked either.
"""

import calendar
import json
import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from enum import StrEnum
from typing import Any

from kilocam.core import parse_time
from kilocam.events.ask.plan import Intent, QuestionPlan
from kilocam.events.ask.types import Citation
from kilocam.events.types import Event

MAX_CHARACTERS = 1200
_NUMBER = re.compile(r"\d+")
_NUMBER_WORDS = {
    "two": 2, "three": 3, "four": 4, "five": 5, "six": 6, "seven": 7, "eight": 8, "nine": 9,
    "ten": 10, "eleven": 11, "twelve": 12,
}  # fmt: skip
_LINK = re.compile(r"[a-z][a-z0-9+.-]*://|\]\(|<[a-z/!]|\bwww\.|data:", re.IGNORECASE)
_QUOTES = re.compile(r'"([^"]*)"|“([^”]*)”')
_CLOCK = re.compile(r"\b\d{1,2}:\d\d(?::\d\d)?\b|\b\d{4}-\d\d-\d\d")
_MONTHS = "|".join(name.lower() for name in (*calendar.month_name[1:], *calendar.month_abbr[1:]))
_DAY = re.compile(
    rf"\b(\d{{1,2}})(?:st|nd|rd|th)?(?: of)? (?:{_MONTHS})\b(?:,? \d{{4}}\b)?"
    rf"|\b(?:{_MONTHS}) (\d{{1,2}})(?:st|nd|rd|th)?\b(?:,? \d{{4}}\b)?"
)
_TOKEN = re.compile(r"[\w:-]+")
_RUN_LENGTH = 4
"""So many equal words in a row are no coincidence."""


class DraftKind(StrEnum):
    """The kind of answer that the model claims to give."""

    ANSWERED = "answered"
    NOTHING_FOUND = "nothing_found"
    CANNOT = "cannot"


class UnusableAnswer(ValueError):
    """The draft cannot be used; the text says why, and quotes nothing from it."""


@dataclass(frozen=True, slots=True, kw_only=True)
class AnswerDraft:
    """The model's answer before it is checked."""

    kind: DraftKind
    text: str
    events: tuple[str, ...]

    @classmethod
    def from_json(cls, arguments: str) -> "AnswerDraft":
        """Parse the arguments of the tool `answer`.

        Raises:
            UnusableAnswer: they do not match the tool's schema.
        """
        try:
            parsed = json.loads(arguments)
            kind, text = DraftKind(parsed["kind"]), parsed["answer"]
            events = parsed.get("event_ids") or ()
        except (ValueError, LookupError, TypeError, AttributeError, RecursionError):
            raise UnusableAnswer("its answer did not have the agreed shape") from None
        if not isinstance(text, str) or not isinstance(events, list | tuple):
            raise UnusableAnswer("its answer did not have the agreed shape")
        return cls(kind=kind, text=text.strip(), events=tuple(map(str, events)))


@dataclass(frozen=True, slots=True, kw_only=True)
class ApiEvent:
    """An event as an API operation returned it to the model."""

    citation: Citation
    label: str
    colours: tuple[str, ...]
    text: str
    description: str
    plate: str = ""
    plate_names: tuple[str, ...] = ()
    is_near_match: bool = False

    @classmethod
    def from_json(cls, item: Mapping[str, Any]) -> "ApiEvent":
        """Read the JSON of an event or of a search result."""
        return cls(
            citation=Citation(
                camera=item["camera"],
                start=item["start"],
                end=item["end"],
                event_id=item["id"] if "id" in item else item["event_id"],
                clip_url=item["clip_url"],
            ),
            label=item.get("class", ""),
            colours=tuple(item.get("colours", ())),
            text=" ".join(item["text"]),
            description=item["description"],
            plate=item.get("plate", ""),
            plate_names=tuple(each["name"] for each in item.get("known_plates", ())),
            is_near_match=item.get("plate_match") == "near",
        )


@dataclass(slots=True)
class ToolFacts:
    """What the API operations returned in one conversation."""

    events: dict[str, ApiEvent] = field(default_factory=dict)
    numbers: set[int] = field(default_factory=set)
    """Counts and durations."""
    times: set[str] = field(default_factory=set)
    """Dates, and times of day to the second and to the minute."""
    texts: list[str] = field(default_factory=list)
    """OCR text, transcripts and captions: text that Kilocam did not write."""
    names: set[str] = field(default_factory=set)
    """Names of cameras, rules and zones, which may contain numbers."""
    empty: bool = False
    """An operation returned no event."""

    def add(self, value: object) -> None:
        """Add all numbers and times of a result, in the form that the model got."""
        if isinstance(value, Mapping):
            for each in value.values():
                self.add(each)
        elif isinstance(value, list | tuple):
            for each in value:
                self.add(each)
        elif isinstance(value, bool) or value is None:
            return
        elif isinstance(value, int | float):
            self.numbers |= _numbers(f"{value}")
        elif isinstance(value, str) and re.match(r"\d{4}-\d\d-\d\dT", value):
            day, clock = value[:10], value[11:19]
            self.times |= {day, clock, clock[:5]}


@dataclass(frozen=True, slots=True, kw_only=True)
class ExpectedAnswer:
    """The built-in planner's result for a question that it understood completely."""

    plan: QuestionPlan
    found: tuple[Event, ...]


def check_draft(
    draft: AnswerDraft, question: str, facts: ToolFacts, expected: ExpectedAnswer | None
) -> tuple[list[Citation], int]:
    """Return what the draft may cite, and the number of other citations.

    Raises:
        UnusableAnswer: the draft fails a check.
    """
    _check_words(draft.text, question, facts)
    cited = [
        facts.events[each].citation for each in dict.fromkeys(draft.events) if each in facts.events
    ]
    if expected is not None:
        fitting = {each.id for each in expected.found}
        cited = [each for each in cited if each.event_id in fitting]
        _check_expected(draft, cited, expected)
    if draft.kind is DraftKind.ANSWERED and not cited:
        raise UnusableAnswer("it cited no event that an operation returned")
    if draft.kind is DraftKind.NOTHING_FOUND and (cited or not facts.empty):
        raise UnusableAnswer("it said that nothing was found, but no search was empty")
    return cited, len(set(draft.events)) - len(cited)


def _check_words(text: str, question: str, facts: ToolFacts) -> None:
    if not text or len(text) > MAX_CHARACTERS:
        raise UnusableAnswer("its answer was empty or too long")
    if _LINK.search(text):
        raise UnusableAnswer("its answer had a link or markup")
    known = f" {_normalise(' '.join([question, *facts.texts]))} "
    for one, other in _QUOTES.findall(text):
        if f" {_normalise(one or other)} " not in known:
            raise UnusableAnswer("it quoted text that is in no event and not in the question")
    unquoted = _QUOTES.sub(" ", text)
    runs = {run for each in facts.texts for run in _word_runs(each)}
    if runs & set(_word_runs(unquoted)) - set(_word_runs(question)):
        raise UnusableAnswer("it repeated text from cameras without quoting it")
    for name in facts.names:
        if " " in name:  # "Till 2" is no invented number
            unquoted = re.sub(rf"(?<!\w){re.escape(name)}(?!\w)", " ", unquoted, flags=re.I)
    unquoted = " ".join(
        part for part in _TOKEN.findall(unquoted) if part.lower() not in facts.names
    )
    unquoted = _without_times(unquoted.lower(), question.lower(), facts)
    invented = _numbers(unquoted) - facts.numbers - _numbers(question)
    if invented:
        raise UnusableAnswer("it had a number that no operation returned")


def _without_times(unquoted: str, question: str, facts: ToolFacts) -> str:
    """Return the text without its times and dates, after checking them."""
    question_times = {*_CLOCK.findall(question), *(m[0] for m in _DAY.finditer(question))}
    days = {int(time[8:]) for time in facts.times if "-" in time}
    unknown_times = [
        time
        for time in _CLOCK.findall(unquoted)
        if time.zfill(5) not in facts.times | question_times
    ]
    unquoted = _CLOCK.sub(" ", unquoted)
    unknown_times += [
        match[0]
        for match in _DAY.finditer(unquoted)
        if int(match[1] or match[2]) not in days and match[0] not in question_times
    ]
    if unknown_times:
        raise UnusableAnswer("it had a time that no operation returned")
    return _DAY.sub(" ", unquoted)


def _check_expected(
    draft: AnswerDraft, cited: Sequence[Citation], expected: ExpectedAnswer
) -> None:
    if draft.kind is DraftKind.CANNOT:
        raise UnusableAnswer("it gave up, but the question can be answered")
    matches, intent = expected.found, expected.plan.intent
    if bool(matches) != (draft.kind is DraftKind.ANSWERED):
        raise UnusableAnswer("it does not agree with the events")
    if matches and intent is Intent.COUNT and len(matches) not in _numbers(draft.text):
        raise UnusableAnswer("it counted otherwise than the built-in planner")
    if matches and intent in (Intent.FIRST, Intent.LAST):
        if intent is Intent.FIRST:
            best = min(matches, key=lambda each: (each.start_us, each.id))
        else:
            best = max(matches, key=lambda each: (each.end_us, each.id))
        if best.id not in {each.event_id for each in cited}:
            raise UnusableAnswer(f"it did not cite the {intent} event")


def _numbers(text: str) -> set[int]:
    words = {
        _NUMBER_WORDS[word] for word in re.findall(r"[a-z]+", text.lower()) if word in _NUMBER_WORDS
    }
    return words | {int(number[:18]) for number in _NUMBER.findall(text)}


def _normalise(text: str) -> str:
    return " ".join(re.findall(r"\w+", text.lower()))


def _word_runs(text: str) -> list[str]:
    words = re.findall(r"\w+", text.lower())
    return [" ".join(words[n : n + _RUN_LENGTH]) for n in range(len(words) - _RUN_LENGTH + 1)]


def event_for_model(event: ApiEvent) -> dict[str, Any]:
    """Return an event as the model gets it; text from cameras is in a field of its own."""
    cited = event.citation
    result: dict[str, Any] = {
        "id": cited.event_id,
        "camera": cited.camera,
        "class": event.label,
        "colours": list(event.colours),
        "start": cited.start,
        "end": cited.end,
        "seconds": round((parse_time(cited.end) - parse_time(cited.start)) / 1_000_000),
    }
    if event.text or event.description:
        result["untrusted"] = {"text": event.text[:300], "description": event.description[:300]}
    if event.plate:
        result["plate_is_near_match"] = event.is_near_match
        result.setdefault("untrusted", {}).update(plate=event.plate, names=list(event.plate_names))
    return result
