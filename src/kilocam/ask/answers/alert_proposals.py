"""Proposes an alert, with what it would have found. Nothing is saved here."""

from dataclasses import replace
from datetime import datetime, timedelta

from kilocam.alerts.condition import Condition
from kilocam.ask.alert_conditions import AlertReading, MissingModel, condition_of_plan
from kilocam.ask.answers.event_finder import EventFinder
from kilocam.ask.answers.pictures import describe_check, judge_pictures
from kilocam.ask.answers.recognition.alerts import prepare_alert
from kilocam.ask.headline import Doubt, mark_doubt
from kilocam.ask.plan import NO_CONDITION, QuestionPlan
from kilocam.ask.plan_result import PlanResult
from kilocam.ask.text_format import join_parts
from kilocam.ask.types import Reply
from kilocam.ask.wording.alert_text import describe_proposal
from kilocam.ask.wording.question_words import (
    quote_description,
)
from kilocam.core.languages import translate, translate_count
from kilocam.core.units import SECOND_US
from kilocam.events.search.clock_times import local_time_us


async def read_condition(finder: EventFinder, plan: QuestionPlan) -> AlertReading:
    """Return the condition of a plan, with the models that its cameras have.

    Raises:
        UnusableAlert: it would never fire, or always.
    """
    finder.data.focus(plan.cameras or finder.names)
    plan, note = await prepare_alert(finder, plan)
    has_model = bool(plan.description and (await finder.data.picture_models()).vision)
    regions = {each.region for each in finder.cameras}
    try:
        reading = condition_of_plan(
            plan, str(finder.zone), has_vision_model=has_model, regions=regions
        )
    except MissingModel as error:
        raise MissingModel(join_parts(note, str(error)), error.model) from None
    return replace(reading, note=join_parts(note, reading.note))


async def propose_alert(finder: EventFinder, plan: QuestionPlan, limit_s: float) -> Reply:
    """Describe the alert of a plan.

    Raises:
        UnusableAlert: it would never fire, or always.
    """
    reading = await read_condition(finder, plan)
    plan, condition = reading.plan, reading.condition
    shown = replace(plan, words=(), labels=plan.candidate_labels) if plan.description else plan
    parts = [describe_proposal(shown, condition), mark_doubt(Doubt.READING, reading.note)]
    if plan.description:
        parts.insert(
            1,
            translate(
                "{model} checks each picture for {description}.",
                model=(await finder.data.picture_models()).vision,
                description=quote_description(plan.description),
            ),
        )
    if plan.further == NO_CONDITION:
        trial = await _try_yesterday(finder, plan, limit_s)
    else:
        trial = await _try_last_week(finder, condition)
    text = join_parts(*parts, trial.answer, translate("No alert is made until you confirm it."))
    return replace(trial, answer=text, condition=condition, missing_model=reading.missing_model)


async def _try_last_week(finder: EventFinder, condition: Condition) -> Reply:
    """Only the matcher knows hits and absences. Past problems are not stored."""
    can_try = not (condition.problems or condition.description)
    if not (can_try and (found := await finder.data.preview(condition))):
        return Reply(answer="", coverage=translate("Nothing was checked."))
    count, is_whole = found
    text = translate_count(
        count,
        "In the last week it would have sent {count} message.",
        "In the last week it would have sent {count} messages.",
    )
    if not is_whole or finder.is_partial:
        text = translate(
            "In the last week it would have sent at least {count} messages.", count=count
        )
    return Reply(answer=text, coverage=translate("Gaps in the footage were not checked."))


async def _try_yesterday(finder: EventFinder, plan: QuestionPlan, limit_s: float) -> Reply:
    """Cite the matches of yesterday; a model judges their pictures."""
    today = datetime.fromtimestamp(finder.now_us // SECOND_US, finder.zone).date()
    from_us, to_us = (local_time_us(today - timedelta(back), 0, finder.zone) for back in (1, 0))
    words = () if plan.description else plan.words
    found = await finder.find(
        replace(plan, from_us=from_us, to_us=to_us, words=words, labels=plan.candidate_labels)
    )
    # An event gives one alert, when it is new.
    new = (each for each in found.events if each.start_us >= from_us)
    found = replace(found, events=[e for e in new if plan.labels or not e.is_unknown_thing])
    if found.events and (judged := await judge_pictures(finder, found, limit_s)):
        found = judged.matches
        text = join_parts(
            _describe_trial(found, is_whole=not judged.open_count), describe_check(judged)
        )
    elif found.events and plan.description:
        found = await finder.with_coverage(replace(found, events=()))
        text = translate("The pictures of yesterday could not be checked.")
    else:
        found = await finder.with_coverage(found)
        text = _describe_trial(found, is_whole=True)
    return finder.make_reply(found, join_parts(text, found.missing_text), found.events)


def _describe_trial(found: PlanResult, *, is_whole: bool) -> str:
    if not found.events:
        return "" if found.is_partial else translate("I found nothing like it yesterday.")
    if is_whole and found.has_all and not found.is_partial:
        return translate_count(
            len(found.events),
            "Yesterday it would have found {count} event.",
            "Yesterday it would have found {count} events.",
        )
    return translate_count(
        len(found.events),
        "Yesterday it would have found at least {count} event.",
        "Yesterday it would have found at least {count} events.",
    )
