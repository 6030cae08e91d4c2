"""What an English text names, whatever it asks. A model's sentence is checked against that."""

import re
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import dataclass

from kilocam.ask.grammar.clauses import QuestionContext
from kilocam.ask.grammar.dates import write_times
from kilocam.ask.grammar.idioms import remove_politeness, replace_idioms
from kilocam.ask.grammar.noun_phrases import split_words
from kilocam.ask.grammar.places import find_places
from kilocam.ask.grammar.times import read_times
from kilocam.ask.plan import Intent, QuestionPlan
from kilocam.ask.reading.word_lists import TIME_WORDS
from kilocam.events.errors import InvalidEventRequest
from kilocam.events.search.lexicon import labels_of
from kilocam.events.search.query_parser import correct_spelling, extract_zones
from kilocam.events.search.time_parser import NUMBERS
from kilocam.events.search.vocabulary import word_set

_TIME_WORDS = TIME_WORDS | word_set("""
    since before after last pm dawn dusk sunrise sunset early late lunch breakfast dinner closing
    opening shift holiday holidays
""")
_MAX_TIME_WORDS = 12
Timing = tuple[object, ...]


def timing_of(plan: QuestionPlan) -> Timing:
    """All that a plan says about time; empty if nothing."""
    parts = plan.from_us, plan.to_us, plan.hours, plan.min_seconds, plan.away
    return parts if any(parts) else ()


@dataclass(frozen=True, slots=True, kw_only=True)
class Mentions:
    """The places, classes and time of a text."""

    cameras: frozenset[str]
    zones: frozenset[str]
    labels: frozenset[str]
    timing: Timing | None
    """None if it has a time that cannot be read, or two."""
    words: Sequence[str]
    """Without cameras and a time that was read."""
    time_words: frozenset[str]
    numbers: frozenset[int]
    """Those of times, too; without 0 and 1, which come and go in "1 hour" and "9:00"."""


def find_mentions(text: str, context: QuestionContext, *, is_alert: bool = False) -> Mentions:
    """Return what a text names; the times of an alert are times of day."""
    zones, rest = extract_zones(
        remove_politeness(text.lower()), context.zone_names, context.cameras
    )
    cameras: Sequence[str] = ()
    with suppress(InvalidEventRequest):  # the word for the place stays
        places = find_places(rest, context.cameras)
        cameras, rest = places.cameras, places.text
    rest = replace_idioms(rest, is_question=False)
    every = re.findall(r"[a-z]+|\d{1,9}", write_times(rest))
    rest, timing = _read_timing(rest, context, is_alert=is_alert)
    words = split_words(rest)
    labels = {label for word in words for label in labels_of(word)}
    return Mentions(
        cameras=frozenset(cameras),
        zones=frozenset(zones),
        timing=timing,
        words=words,
        time_words=frozenset(each.removesuffix("s") for each in every if each in _TIME_WORDS),
        numbers=frozenset(int(e) if e.isdigit() else NUMBERS.get(e, 0) for e in every) - {0, 1},
        labels=frozenset(labels | ({"person"} if re.search(r"\bwho\b", text.lower()) else set())),
    )


def find_time_words(text: str, context: QuestionContext) -> str:
    """The fewest words of a text that name its time; empty if it has none that can be read."""
    words = re.sub(r"[,!?]|\.$", " ", text.lower()).split()
    _, timing = _read_timing(" ".join(words), context)
    at = 0
    while timing and at < len(words):
        if _read_timing(" ".join(shorter := words[:at] + words[at + 1 :]), context)[1] == timing:
            words = shorter
        else:
            at += 1
    return " ".join(words) if timing and len(words) <= _MAX_TIME_WORDS else ""


def _read_timing(
    text: str, context: QuestionContext, *, is_alert: bool = False
) -> tuple[str, Timing | None]:
    plan = QuestionPlan(intent=Intent.ALERT if is_alert else Intent.FIND)
    try:
        rest, plan = read_times(correct_spelling(text), plan, context.now_us, context.zone)
    except InvalidEventRequest:
        return text, None
    return rest, timing_of(plan)
