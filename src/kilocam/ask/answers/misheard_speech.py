"""Adds transcripts that a question has missed, because one of its words was misheard."""

import re
from collections.abc import Sequence
from dataclasses import replace
from functools import partial

from kilocam.ask.answers.event_finder import EventFinder
from kilocam.ask.plan import Intent, QuestionPlan
from kilocam.ask.text_format import format_clock, join_parts
from kilocam.ask.types import Reply
from kilocam.ask.wording.event_text import at_camera, quote
from kilocam.core.languages import current_language, translate
from kilocam.core.types.object_classes import SPEECH
from kilocam.events.search.lexicon import LINKS, labels_of
from kilocam.events.search.near_speech import (
    MIN_WORDS,
    SpeechMatch,
    SpokenWords,
    describe_near_match,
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


async def add_misheard_speech(
    finder: EventFinder, plan: QuestionPlan, reply: Reply, sentence: str
) -> Reply:
    """A near match comes before an answer that has found nothing, or else follows it."""
    may_be_speech = SPEECH in plan.labels or not (plan.labels or plan.description)
    is_about_speech = plan.has_words and may_be_speech
    is_search = plan.intent is Intent.FIND and not plan.searches_text
    cited = {each.event_id for each in reply.citations}
    is_main = is_about_speech or is_search
    is_aside = bool(plan.text) and not plan.searches_text and plan.intent is not Intent.COUNT
    if not (_may_be_spoken(plan) and (is_main or is_aside)) or finder.awaits_audio:
        return reply
    if cited and not (plan.has_words and is_main):
        return reply
    spoken = _read_spoken_words(plan, sentence)
    is_about_objects = not is_about_speech and not (plan.text or plan.unseen)
    if is_about_objects or (cited and not is_about_speech and len(spoken.all) < MIN_WORDS):
        spoken = replace(spoken, needed=spoken.all)
    near = await find_near_speech(partial(_list, finder, plan), _filter(finder, plan), spoken)
    exact = [each.event for each in near if each.is_exact]
    if not near or any(each.id in cited for each in exact) or (exact and cited and is_about_speech):
        return reply
    shown, note = _choose(near)
    text = describe_speech(shown)
    has_others = bool(cited - {each.event.id for each in near})
    if not is_main or (has_others and not (reply.refused or SPEECH in plan.labels)):
        more = finder.data.cite([each for each in shown if each.id not in cited])
        answer = join_parts(reply.answer, text, note)
        return replace(reply, answer=answer, citations=(*reply.citations, *more))
    text = translate("Perhaps. {answer}", answer=text) if plan.intent is Intent.ANY else text
    answer = join_parts(text, note, reply.answer if is_about_objects and not cited else "")
    return Reply(
        answer=answer,
        headline=text,
        doubt=note,
        citations=finder.data.cite(shown),
        coverage=reply.coverage,
        cameras=reply.cameras,
    )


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
    shown, note = _choose(near)
    text = describe_speech(shown)
    return Reply(
        answer=join_parts(text, note),
        headline=text,
        doubt=note,
        citations=finder.data.cite(shown),
        coverage=translate("Only stored events were looked up."),
        language=current_language(),
    )


def _read_spoken_words(plan: QuestionPlan, sentence: str) -> SpokenWords:
    """The grammar has taken the subject out of the remainder, but it may have been said too."""
    words = [e for e in plan.remainder if not (e in LINKS | STOP_WORDS or _NOT_SPOKEN.fullmatch(e))]
    if not plan.searches_text:
        typed = [e for e in SpokenWords([sentence]).all if {*labels_of(e)} & {*plan.labels}]
        words += [e for e in typed or plan.class_words if not _NOT_SPOKEN.fullmatch(e)]
    return SpokenWords([*dict.fromkeys(words)], plan.phrases, sentence)


def _choose(near: Sequence[SpeechMatch]) -> tuple[Sequence[Event], str]:
    """The transcripts to show, and a note unless they have all words."""
    if exact := [each.event for each in near if each.is_exact]:
        return exact[:_SHOWN], ""
    return [each.event for each in near[:_SHOWN]], describe_near_match()


async def find_spoken_words(finder: EventFinder, plan: QuestionPlan) -> dict[str, Event]:
    """The words of a plan that somebody has said at its place and time, each with a transcript."""
    return await find_said_words(partial(_list, finder, plan), _filter(finder, plan), plan.words)


def describe_speech(events: Sequence[Event]) -> str:
    """Quote transcripts with their cameras and times."""
    shown = (f"{at_camera(quote(e.text), e.camera)}, {format_clock(e.start_us)}" for e in events)
    return translate("Somebody said {texts}.", texts="; ".join(shown))


def _may_be_spoken(plan: QuestionPlan) -> bool:
    is_narrowed = plan.event or plan.neighbour or plan.plates or plan.per or plan.min_seconds
    return plan.intent in _INTENTS and not (is_narrowed or plan.has_conditions)


def _filter(finder: EventFinder, plan: QuestionPlan) -> EventFilter:
    from_us, to_us = finder.search_range(plan)
    return EventFilter(cameras=plan.cameras, zones=plan.zones, from_us=from_us, to_us=to_us)


async def _list(finder: EventFinder, plan: QuestionPlan, wanted: EventFilter) -> list[Event]:
    events, _ = await finder.data.events(wanted, newest_only=True)
    return [e for e in events if not plan.hours or plan.hours.include(e.start_us, finder.zone)]
