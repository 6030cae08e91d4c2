"""Reads one thing after another: "did someone come to the door after a car pulled in?"."""

import re
from dataclasses import replace
from typing import Literal

from kilocam.ask.grammar.clauses import QuestionContext, read_clause
from kilocam.ask.grammar.conditions import Read
from kilocam.ask.grammar.intents import read_things
from kilocam.ask.grammar.refusals import refusal
from kilocam.ask.grammar.times import DURATION, read_seconds
from kilocam.ask.plan import MAX_STAY_S, RELATED_WITHIN_S, QuestionPlan, RelatedEvent
from kilocam.core.languages import translatable
from kilocam.events.search.lexicon import kind_of
from kilocam.events.search.time_parser import NUMBERS

_WITHIN = re.compile(rf",? (?:within|less than|up to) {DURATION}(?P<of> of\b)?(?: later\b)?")
_SOON = r"(?:(?:right|just|shortly|soon|straight|directly|immediately|not long) )?"
_LINK = re.compile(
    rf",? {_SOON}(?:(?P<after>after|preceded by|following(?= an? \w+ arriv))|(?P<before>before)"
    r"|(?P<then>(?:and )?(?:then|after that|afterwards)|followed by|-?>)) "
    r"(?=(?:(?:an?|the|any|that|my|our) )?(?P<words>[a-z-]+(?: [a-z-]+)?))"
)
_LATER = re.compile(rf" {_SOON}(?:after(?:wards| that)?|later)\b(?! (?:\d|mid|noon|dark))")
_SIDES = translatable(
    "For one thing after another, name two classes and one time. The other one may have a camera "
    "and a colour."
)


def read_sequence(text: str, context: QuestionContext, read: Read) -> QuestionPlan | None:
    """Return the plan of a sentence about two events; None for other sentences.

    Args:
        text: the sentence.
        context: what its words refer to.
        read: reads a question about one event.

    Raises:
        InvalidEventRequest: the other event has more than a class, a place and a colour.
    """
    within = _WITHIN.search(text)
    text = _WITHIN.sub(" after" if within and within["of"] else "", text, count=1)
    link = next((each for each in _LINK.finditer(text) if _begins_with_class(each["words"])), None)
    if link is None or '"' in text:
        return None
    first = re.sub(r"\bfirst\b", "", text[: link.start()]) if link["then"] else text[: link.start()]
    plan = read(first, replace(context, previous=None))
    other = read_things(read_clause(_LATER.sub("", text[link.end() :]), context))
    timed = [each for each in (plan, other) if each.from_us is not None or each.away] or [plan]
    if link["then"]:  # the later one is what was waited for
        plan, other = replace(other, intent=plan.intent, per=plan.per, unit=plan.unit), plan
    has_more = other.words or other.unseen or other.min_seconds or other.further.filled_fields()
    if len(timed) > 1 or has_more or not (plan.labels and other.labels):
        raise refusal(_SIDES)
    order: Literal["after", "before"] = "before" if link["before"] else "after"
    within_s = min(max(read_seconds(within), 1), MAX_STAY_S) if within else RELATED_WITHIN_S
    return replace(
        plan,
        from_us=timed[0].from_us,
        to_us=timed[0].to_us,
        hours=timed[0].hours,
        away=timed[0].away,
        present=False,
        related=RelatedEvent.of(other, order, within_s),
    )


def _begins_with_class(words: str) -> bool:
    """Not so in "after midnight anybody"."""
    first, _, second = words.partition(" ")
    is_time = first in ("dark", "noon", "midnight", "hours", "lunch") or first in NUMBERS
    return bool(kind_of(first) or (not is_time and kind_of(second)))
