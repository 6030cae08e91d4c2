"""Adds transcripts that a question has missed, because one of its words was misheard."""

import re
from collections.abc import Sequence
from dataclasses import replace
from functools import partial

from kilocam.ask.answers.condition_checks import has_conditions
from kilocam.ask.answers.event_finder import EventFinder
from kilocam.ask.plan import Intent, QuestionPlan
from kilocam.ask.text_format import format_clock, join_parts
from kilocam.ask.types import Reply
from kilocam.ask.wording.event_text import at_camera, quote
from kilocam.core.languages import current_language, translate
from kilocam.core.types.analysis_results import SPEECH
from kilocam.events.search.lexicon import LINKS
from kilocam.events.search.near_speech import (
    MIN_WORDS,
    SpokenWords,
    find_near_speech,
    find_said_words,
)
from kilocam.events.search.vocabulary import STOP_WORDS
from kilocam.events.types import Event, EventFilter

_SHOWN = 3
_INTENTS = frozenset({
    Intent.FIND, Intent.ANY, Intent.COUNT, Intent.FIRST, Intent.LAST, Intent.WHEN, Intent.QUOTE,
    Intent.WHICH_CAMERA,
})  # fmt: skip
_NOT_SPOKEN = re.compile(r'".*|(?:some|any)(?:one|body)|says?|said|(?:mention|shout)\w*')


async def add_misheard_speech(finder: EventFinder, plan: QuestionPlan, reply: Reply) -> Reply:
    """A near match takes the place of an answer that has found nothing, or else follows it."""
    is_about_speech = SPEECH in plan.labels or not (plan.labels or plan.description)
    is_search = plan.intent is Intent.FIND and not plan.searches_text
    if not (_may_be_spoken(plan) and (is_about_speech or is_search)) or finder.awaits_audio:
        return reply
    words = [e for e in plan.remainder if not (e in LINKS | STOP_WORDS or _NOT_SPOKEN.fullmatch(e))]
    spoken = SpokenWords(words, plan.phrases)
    near = await find_near_speech(partial(_list, finder, plan), _filter(finder, plan), spoken)
    exact = [each for each in near if not spoken.count_mistakes(each.text)]
    cited = {each.event_id for each in reply.citations}
    if not near or any(each.id in cited for each in exact) or (exact and cited and is_about_speech):
        return reply
    shown, note = _choose(spoken, near)
    text = describe_speech(shown)
    if cited - {each.id for each in near} and not (reply.refused or SPEECH in plan.labels):
        more = finder.data.cite([each for each in shown if each.id not in cited])
        answer = join_parts(reply.answer, text, note)
        return replace(reply, answer=answer, citations=(*reply.citations, *more))
    text = translate("Perhaps. {answer}", answer=text) if plan.intent is Intent.ANY else text
    return Reply(
        answer=join_parts(text, note), headline=text, doubt=note, citations=finder.data.cite(shown),
        coverage=reply.coverage, cameras=reply.cameras,
    )  # fmt: skip


async def find_as_speech(finder: EventFinder, sentence: str) -> Reply | None:
    """A sentence that is no question may be words that somebody has said."""
    words = SpokenWords([sentence]).all
    meaningful = [each for each in words if each not in LINKS | STOP_WORDS]
    if len(words) < MIN_WORDS or len(meaningful) < 2:
        return None
    spoken = (
        SpokenWords(meaningful) if len(meaningful) >= MIN_WORDS else SpokenWords((), [sentence])
    )
    plan = QuestionPlan(intent=Intent.FIND)
    near = await find_near_speech(partial(_list, finder, plan), _filter(finder, plan), spoken)
    if not near:
        return None
    shown, note = _choose(spoken, near)
    text = describe_speech(shown)
    return Reply(
        answer=join_parts(text, note), headline=text, doubt=note, citations=finder.data.cite(shown),
        coverage=translate("Only stored events were looked up."), language=current_language(),
    )  # fmt: skip


def _choose(spoken: SpokenWords, near: Sequence[Event]) -> tuple[Sequence[Event], str]:
    """The transcripts to show, and a note unless they have all words."""
    if exact := [each for each in near if not spoken.count_mistakes(each.text)]:
        return exact[:_SHOWN], ""
    return near[:_SHOWN], translate("A near match: one word differs, and may have been misheard.")


async def find_spoken_words(finder: EventFinder, plan: QuestionPlan) -> dict[str, Event]:
    """The words of a plan that somebody has said at its place and time, each with a transcript."""
    return await find_said_words(partial(_list, finder, plan), _filter(finder, plan), plan.words)


def describe_speech(events: Sequence[Event]) -> str:
    """Quote transcripts with their cameras and times."""
    shown = (f"{at_camera(quote(e.text), e.camera)}, {format_clock(e.start_us)}" for e in events)
    return translate("Somebody said {texts}.", texts="; ".join(shown))


def _may_be_spoken(plan: QuestionPlan) -> bool:
    is_narrowed = plan.event or plan.neighbour or plan.plates or plan.per or plan.min_seconds
    has_words = bool(plan.text or plan.unseen or plan.description)
    return has_words and plan.intent in _INTENTS and not (is_narrowed or has_conditions(plan))


def _filter(finder: EventFinder, plan: QuestionPlan) -> EventFilter:
    from_us, to_us = finder.search_range(plan)
    return EventFilter(cameras=plan.cameras, zones=plan.zones, from_us=from_us, to_us=to_us)


async def _list(finder: EventFinder, plan: QuestionPlan, wanted: EventFilter) -> list[Event]:
    events, _ = await finder.data.events(wanted, newest_only=True)
    return [e for e in events if not plan.hours or plan.hours.include(e.start_us, finder.zone)]
