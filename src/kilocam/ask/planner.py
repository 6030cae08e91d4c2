"""Runs the plan of a question on the caller's data, and words the answer.

Texts from cameras are only quoted. So is a model's sentence about a picture.
"""

from dataclasses import replace
from functools import partial

from kilocam.ask.answers.alert_proposals import propose_alert
from kilocam.ask.answers.blind_times import BLINDING_FAULTS, with_blind_times
from kilocam.ask.answers.camera_status import (
    answer_camera_status,
    describe_abilities,
    describe_fault,
    find_oldest,
)
from kilocam.ask.answers.class_checks import ClassCheck
from kilocam.ask.answers.comparisons import compare_counts, find_busiest
from kilocam.ask.answers.conditions import choose_condition_answer, resolve_conditions
from kilocam.ask.answers.counts import count_events, describe_counts, is_countable
from kilocam.ask.answers.event_finder import EventFinder
from kilocam.ask.answers.misheard_speech import add_misheard_speech, find_spoken_words
from kilocam.ask.answers.open_questions import answer_open_question
from kilocam.ask.answers.pictures import (
    answer_by_pictures,
    can_judge,
    describe_only_objects,
    judge_pictures,
    look_now,
)
from kilocam.ask.answers.recognition.dispatch import answer_recognised, answer_recognised_event
from kilocam.ask.answers.recognition.people import add_who
from kilocam.ask.answers.single_events import answer_about_event, with_neighbour
from kilocam.ask.answers.summaries import summarise
from kilocam.ask.answers.unknown_things import add_unknown_things
from kilocam.ask.answers.unmatched_words import describe_unmatched_words, find_similar_spelling
from kilocam.ask.coverage import find_coverage
from kilocam.ask.coverage_text import list_missing
from kilocam.ask.headline import Doubt, mark_doubt
from kilocam.ask.plan import Intent, QuestionPlan, UnsupportedQuestion
from kilocam.ask.plan_result import MAX_CITATIONS, PlanResult
from kilocam.ask.plate_questions import describe_plates
from kilocam.ask.text_format import format_camera, format_range_with_zone, join_parts, join_words
from kilocam.ask.types import BUILT_IN, CurrentPicture, Reply
from kilocam.ask.wording.answer_text import format_answer, format_pending_answer
from kilocam.ask.wording.event_text import describe_classes, quote_words
from kilocam.ask.wording.match_text import describe_scope, repeat_note
from kilocam.core.ids import EventSource
from kilocam.core.languages import translate, translate_count
from kilocam.core.types.object_classes import DETECTOR_LABELS, SPEECH
from kilocam.events.kinds.model_states import DESCRIPTION_MODEL, VISION_MODEL
from kilocam.events.search.lexicon import class_of
from kilocam.events.types import Event, EventFilter

_ABOUT_ONE = frozenset({Intent.FIRST, Intent.LAST, Intent.WHEN, Intent.HOW_LONG})
"""For these intents, an answer about one person is wrong for another."""
_COUNTS_OBJECTS = frozenset({Intent.COUNT, Intent.PEAK, Intent.HOW_LONG, Intent.COLOUR})
"""For these intents, a text that mentions an object is no answer."""
_OWN_ANSWERS = {
    Intent.ALERT: propose_alert, Intent.COMPARE: compare_counts, Intent.BUSIEST: find_busiest,
    Intent.LOOK_NOW: look_now,
}  # fmt: skip


async def run_plan(
    finder: EventFinder, plan: QuestionPlan, pictures_s: float, sentence: str = ""
) -> Reply:
    """Answer the plan of a typed sentence; models may look at pictures for `pictures_s` seconds.

    Raises:
        UnsupportedQuestion: it cannot be answered after all.
        ToolRefused: data could not be read.
    """
    plan = finder.imported.with_time(plan) if finder.imported else plan
    if plan.has_conditions or plan.may_name_rules or plan.per or plan.versus:
        plan = await resolve_conditions(finder, plan)
    if plan.intent is Intent.CAMERAS and plan.topic:
        return describe_abilities(finder) if plan.topic == "help" else await find_oldest(finder)
    if plan.intent is Intent.CAMERAS:
        return answer_camera_status(plan, await finder.data.with_statuses(finder.cameras))
    if plan.intent is Intent.COVERAGE:
        return await _answer_coverage(finder, plan)
    if plan.event and plan.route and plan.intent in (Intent.FIRST, Intent.LAST):
        plan = await with_neighbour(finder, plan)
    run = partial(_choose_answer, finder, pictures_s=pictures_s, sentence=sentence)
    if plan.intent is Intent.ALERT or not (plan.is_recognised or plan.is_about_sounds):
        return await run(plan)
    if plan.event:
        return await answer_recognised_event(finder, plan, run)
    return await answer_recognised(finder, plan, run)


async def _choose_answer(
    finder: EventFinder, plan: QuestionPlan, pictures_s: float, sentence: str
) -> Reply:
    answer = _OWN_ANSWERS.get(plan.intent, answer_about_event if plan.event else _answer_events)
    if plan.look and plan.intent is Intent.COLOUR:  # without a model, stored colours tell a part
        answer = _answer_by_looking if (await finder.data.picture_models()).vision else answer
    elif (plan.action or plan.look) and plan.intent in (Intent.EVENT, Intent.SUMMARY):
        answer = _answer_by_looking
    special = choose_condition_answer(plan) if plan.has_conditions or plan.per else None
    reply = await (special or answer)(finder, plan, pictures_s)
    if plan.has_words or plan.intent is Intent.FIND:
        reply = await add_misheard_speech(finder, plan, reply, sentence)
    return await add_who(finder, plan, reply) if plan.asks_who else reply


async def _answer_by_looking(finder: EventFinder, plan: QuestionPlan, limit_s: float) -> Reply:
    """Put an open question to the model; without a class, it is about the whole picture."""

    async def look(event_id: str, facts: str = "") -> Reply:
        event = await finder.data.event(event_id)
        if plan.labels or not plan.look:
            return await answer_open_question(finder, event, plan.look, limit_s, facts)
        moment = CurrentPicture(camera=event.camera, at_us=event.best_us)
        reply = await answer_open_question(finder, moment, plan.look, limit_s)
        return replace(reply, citations=finder.data.cite([event]))

    if plan.event:
        return await look(plan.event)
    labels = plan.labels or (() if plan.text else DETECTOR_LABELS)
    plan = plan if plan.description else replace(plan, looks=())
    last = await _answer_events(
        finder, replace(plan, intent=Intent.LAST, labels=labels, one=False), limit_s
    )
    if last.refused or len(last.citations) <= len(last.unknown_things):
        return last
    reply = await look(last.citations[0].event_id, last.answer)
    return replace(
        last,
        answer=reply.answer,
        missing_model=reply.missing_model,
        pictures=reply.pictures,
        by=last.by if reply.by == BUILT_IN else reply.by,
    )


async def _answer_events(finder: EventFinder, plan: QuestionPlan, pictures_s: float) -> Reply:
    is_general = plan.unusual or plan.away or not plan.labels
    if plan.intent is Intent.SUMMARY and is_general and is_countable(plan) and not plan.now:
        return await summarise(finder, plan)
    found = await finder.find(plan, is_one_page=plan.intent is Intent.COUNT)
    if plan.intent is Intent.COUNT and not found.has_all:
        needs_events = plan.present or plan.now or plan.newest or plan.is_uncertain
        if is_countable(plan) and not (needs_events or plan.has_words):
            return await _answer_sum(finder, await finder.with_coverage(found))
        found = await finder.find(plan)
    found_by_plan = found
    check = ClassCheck(finder, pictures_s) if plan.intent is Intent.ANY else None
    if not found.events:
        found = await _find_in_texts(finder, found)
    if label := _external_class(found):  # no doubt is left, and no picture could add anything
        found = await finder.with_coverage(found, found.events)
        plan = replace(plan, labels=(label,), words=(), description="", unseen="", is_name=False)
        found = replace(found, plan=plan)
    elif plan.may_need_pictures and (
        judged := await judge_pictures(finder, found_by_plan, pictures_s, keeps_unsure=True)
    ):
        reply = answer_by_pictures(finder, judged, found.events if plan.words else ())
        found = judged.matches if judged.result.confirmed else replace(judged.matches, plan=plan)
        if check and not judged.result.confirmed:
            return await check.check_no(found, reply, judged.candidates.events)
        return await add_unknown_things(finder, found, reply)
    if not found.has_all and plan.intent is Intent.FIRST:
        raise UnsupportedQuestion(
            translate(
                "There are over {count} events, too many to go back to the first. Name a shorter "
                "time, a camera or a class.",
                count=len(found.events),
            )
        )
    if plan.newest:
        newest = sorted(found.events, key=lambda each: (each.end_us, each.id))[-1:]
        found = replace(found, events=newest, has_all=True)
    _refuse_several(found)
    found = await finder.with_coverage(found, found.events)
    found = found if found.events else await with_blind_times(finder, found)
    reply = await _describe_events(finder, found)
    if check and found.events:
        reply = await check.check_yes(found, await add_unknown_things(finder, found, reply))
    elif check:
        reply = await check.check_no(found, reply)
    elif not found.events or found.plan.may_deny_more:
        reply = await add_unknown_things(finder, found, reply)
    if plan.description and (found.events or reply.refused):
        return replace(reply, missing_model=await _find_missing_model(finder, plan))
    return reply


async def _answer_sum(finder: EventFinder, found: PlanResult) -> Reply:
    """The database counts what is too much to read."""
    counts = await count_events(finder, found, (found.from_us or 0, found.to_us))
    text = join_parts(describe_counts(found, counts), repeat_note(found), found.missing_text)
    return finder.make_reply(found, text, found.events)


def _external_class(found: PlanResult) -> str:
    """The class of events from outside, if the words name it and have found nothing else."""
    name = "_".join(found.plan.words)
    fits = (
        each.source is EventSource.EXTERNAL and name in (each.label, f"{each.label}s")
        for each in found.events
    )
    return found.events[0].label if found.events and all(fits) else ""


async def _find_missing_model(finder: EventFinder, plan: QuestionPlan) -> str:
    models = await finder.data.picture_models()
    if plan.is_foreign:
        return "" if models.text_image else DESCRIPTION_MODEL
    return "" if models.vision else VISION_MODEL


def _refuse_several(found: PlanResult) -> None:
    plan = found.plan
    if plan.one and len(found.events) > 1 and plan.intent in _ABOUT_ONE:
        raise UnsupportedQuestion(
            translate(
                "I found {count} {what} and can't tell which one you mean. Name a time, or ask to "
                "see them all.",
                count=len(found.events),
                what=describe_classes(plan),
            )
        )


async def _describe_events(finder: EventFinder, found: PlanResult) -> Reply:
    plan, events = found.plan, found.events
    if not events and found.is_unrecorded:
        return finder.make_reply(found, *format_answer(found))
    if not events and plan.words and not plan.searches_text:
        return await _describe_without_words(finder, found)
    answer, cited = format_pending_answer(found) if finder.awaits_audio else format_answer(found)
    if not events and plan.text:
        similar_text, cited = await find_similar_spelling(finder.data, found)
        answer = join_parts(answer + similar_text, await _describe_foreign_speech(finder, found))
    if plan.plates is not None:
        answer = join_parts(answer, describe_plates(events))
    return replace(finder.make_reply(found, answer, cited), refused=finder.awaits_audio)


async def _describe_foreign_speech(finder: EventFinder, found: PlanResult) -> str:
    """Words that no transcript has may have been said in another language."""
    if found.plan.labels and SPEECH not in found.plan.labels:
        return ""
    speech = await finder.find_again(
        found, replace(found.plan, labels=(SPEECH,), words=(), phrases=())
    )
    if not any(each.is_foreign_speech for each in speech.events):
        return ""
    text = translate("There was speech in another language, so this is not proven.")
    return mark_doubt(Doubt.UNCHECKED, text)


async def _describe_without_words(finder: EventFinder, found: PlanResult) -> Reply:
    """Answer a question with words that no text contains and no model has judged."""
    plan = found.plan
    others = await finder.find_again(found, replace(plan, words=()))
    has_model = plan.description and can_judge(await finder.data.picture_models(), plan)
    if has_model and not (plan.labels or any(each.shows_object for each in others.events)):
        text = translate(
            "I can't tell: there is no picture to check{where}{when}.", **describe_scope(found)
        )
        more, similar = await find_similar_spelling(finder.data, found)
        text = join_parts(text, describe_only_objects(), found.missing_text) + more
        return replace(finder.make_reply(found, text, similar), refused=True)
    if others.events or not plan.labels:
        text, similar = "", list[Event]()
        if not plan.labels:
            text, similar = await find_similar_spelling(finder.data, found)
        # Dogs are recognised, but not whether one is with a person.
        names_class = plan.description and any(map(class_of, plan.words))
        unknown = (plan.description,) if names_class else plan.words
        said = await find_spoken_words(finder, plan)
        similar = list({each.id: each for each in (*similar, *said.values())}.values())
        if plan.labels and plan.description and plan.intent is Intent.ANY:
            similar += others.events  # the user can look at the candidates
        text = describe_unmatched_words(others, unknown, list(said)) + text
        return replace(finder.make_reply(found, text, similar), refused=True)
    # No event fits the rest of the question either, so the answer is "none".
    found = await finder.with_coverage(others)
    words = quote_words(plan.words)
    text = join_parts(format_answer(found)[0], translate("I left out {words}.", words=words))
    return finder.make_reply(found, text, ())


async def _find_in_texts(finder: EventFinder, found: PlanResult) -> PlanResult:
    """Find signs, speech and captions with all words of "suitcase near the fountain"."""
    plan = found.plan
    if not (plan.labels and plan.text) or plan.searches_text or plan.intent in _COUNTS_OBJECTS:
        return found
    words = (*plan.colours, *plan.class_words, *plan.words)
    plan = replace(
        plan, labels=(), together=(), colours=(), looks=(), body_styles=(), one=False, words=words
    )
    in_texts = await finder.find_again(found, plan)
    events = [each for each in in_texts.events if each.text or each.description]
    return replace(in_texts, events=events) if events else found


async def _answer_coverage(finder: EventFinder, plan: QuestionPlan) -> Reply:
    from_us, to_us = finder.search_range(replace(plan, newest=False))
    assert from_us is not None
    cameras = finder.expected_times(plan.cameras or finder.names, from_us, to_us)
    found = await find_coverage(
        finder.data,
        list(cameras),
        from_us,
        to_us,
        finder.now_us,
        added_us=finder.added_us,
        times=cameras,
    )
    span = format_range_with_zone(from_us, min(to_us, finder.now_us))
    parts = [translate("From {range}:", range=span)]
    if incomplete := [each for each in found if each.gaps or each.problem]:
        parts.append(list_missing(incomplete, len(incomplete)))
    if complete := [format_camera(each.camera) for each in found if each not in incomplete]:
        parts.append(translate("{cameras}: recorded without a gap.", cameras=join_words(complete)))
    if more := len(cameras) - len(found):
        parts.append(
            translate_count(
                more, "{count} more camera not checked.", "{count} more cameras not checked."
            )
        )
    if not cameras:
        parts.append(translate("There is no camera."))
    wanted = EventFilter(cameras=plan.cameras, labels=BLINDING_FAULTS, from_us=from_us, to_us=to_us)
    faults = (await finder.data.events(wanted, newest_only=True))[0][:MAX_CITATIONS]
    answer = join_parts(*parts, *map(describe_fault, faults))
    return finder.covered_reply(answer, faults, found, len(cameras), (from_us, to_us))
