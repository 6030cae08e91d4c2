"""Answers about the times at which a condition held, which are not those of whole events."""

from collections.abc import Sequence
from dataclasses import dataclass, replace
from typing import Literal

from kilocam.ask.answers.event_finder import EventFinder
from kilocam.ask.answers.unknown_things import add_unknown_things
from kilocam.ask.plan import Intent, QuestionPlan, UnsupportedQuestion
from kilocam.ask.plan_result import PlanResult
from kilocam.ask.text_format import (
    format_clock,
    format_length,
    format_range,
    join_first,
    join_parts,
)
from kilocam.ask.types import Reply
from kilocam.ask.wording.answer_text import format_answer
from kilocam.ask.wording.event_text import at_camera, describe_subject
from kilocam.ask.wording.match_text import describe_word_limits
from kilocam.core import SECOND_US, Span, merge_spans
from kilocam.core.languages import translatable, translate, translate_count
from kilocam.events.types import Event

TOO_MANY = translatable("There are too many events to check that. Name a camera or a shorter time.")
_SHOWN = 6
_PAUSE_US = 10 * SECOND_US
"""People hide each other, so a group that is complete again so soon is the same occasion."""


@dataclass(frozen=True, slots=True)
class Occasion:
    """A time in which a condition held, and the events that show it."""

    span: Span
    events: Sequence[Event]
    camera: str = ""
    """Empty if the question has only one, or is about all together."""

    def extended_by(self, later: Occasion) -> Occasion:
        """This one and a later one as one occasion."""
        span = replace(self.span, end_us=max(self.span.end_us, later.span.end_us))
        return replace(self, span=span, events=[*self.events, *later.events])


def divided_reply(
    finder: EventFinder,
    found: PlanResult,
    cited: Sequence[Event],
    *,
    headline: str,
    doubt: str = "",
    details: str = "",
    verdict: Literal["", "yes", "no", "cannot tell"] = "",
) -> Reply:
    """Return a reply of these parts; only a question for yes or no gets the verdict."""
    text = join_parts(headline, doubt, details, *describe_word_limits(found.plan))
    return replace(
        finder.make_reply(found, text, cited),
        headline=headline,
        doubt=doubt,
        verdict=verdict if found.plan.intent is Intent.ANY else "",
    )


async def answer_occasions(finder: EventFinder, plan: QuestionPlan, _limit_s: float) -> Reply:
    """Say when, how often or how long objects were together, or a rule had hits."""
    found = await finder.with_coverage(await finder.find(plan))
    if not found.has_all and plan.intent is not Intent.LAST:
        raise UnsupportedQuestion(translate(TOO_MANY))
    if not found.events:
        return await answer_nothing(finder, found)
    headline, cited = describe_occasions(found, describe_subject(plan, 2), _find(finder, found))
    if plan.is_uncertain:
        headline = translate("Perhaps. {answer}", answer=headline)
    return divided_reply(finder, found, cited, headline=headline, doubt=found.missing_text)


async def answer_nothing(finder: EventFinder, found: PlanResult) -> Reply:
    """Say that no event fits, and what may have been missed."""
    return await add_unknown_things(finder, found, finder.make_reply(found, *format_answer(found)))


def describe_occasions(
    found: PlanResult, what: str, occasions: Sequence[Occasion]
) -> tuple[str, list[Event]]:
    """Return the sentence for the intent, and its events; the occasions are in order of time."""
    when = "" if found.from_us is None and found.plan.is_recognised else found.when
    intent, what = found.plan.intent, join_parts(what, found.where, when)
    if intent is Intent.FIRST:
        occasions = occasions[:1]
        text = translate(
            "{what!c}, the first time: {times}.", what=what, times=name_times(occasions)
        )
    elif intent is Intent.LAST or found.plan.newest:
        occasions = occasions[-1:]
        text = translate(
            "{what!c}, the last time: {times}.", what=what, times=name_times(occasions)
        )
    elif intent is Intent.HOW_LONG:
        spans = merge_spans(each.span for each in occasions)
        text = translate(
            "{what!c}, {length} altogether: {times}.",
            what=what,
            times=name_times(occasions),
            length=format_length(sum(each.end_us - each.start_us for each in spans)),
        )
    else:
        text = translate_count(
            len(occasions),
            "{what!c}, once: {times}.",
            "{what!c}, {count} times: {times}.",
            what=what,
            times=name_times(occasions),
        )
    return text, list({e.id: e for each in occasions for e in each.events}.values())


def name_times(occasions: Sequence[Occasion]) -> str:
    """List the first times: `09:10 to 09:40 at gate and 3 more`."""
    return join_first([_name_time(each) for each in occasions], _SHOWN)


def _name_time(occasion: Occasion) -> str:
    start_us, end_us = occasion.span.start_us, occasion.span.end_us
    when = (
        format_range(start_us, end_us) if end_us - start_us >= SECOND_US else format_clock(start_us)
    )
    return at_camera(when, occasion.camera) if occasion.camera else when


def _find(finder: EventFinder, found: PlanResult) -> list[Occasion]:
    plan, occasions = found.plan, list[Occasion]()
    pause_us = 0 if plan.further.rules or plan.intent is Intent.HOW_LONG else _PAUSE_US
    times = sorted(finder.conditions.times_of(found), key=lambda e: (e[0].camera, e[1].start_us))
    for event, span in times:
        camera = "" if len(plan.cameras) == 1 else event.camera
        last = occasions[-1] if occasions else None
        if last and last.camera == camera and span.start_us <= last.span.end_us + pause_us:
            occasions[-1] = last.extended_by(Occasion(span, [event]))
        else:
            occasions.append(Occasion(span, [event], camera))
    return sorted(occasions, key=lambda each: each.span.start_us)
