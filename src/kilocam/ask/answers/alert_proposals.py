"""Proposes an alert, with what it would have found yesterday. Nothing is saved here."""

from dataclasses import replace
from datetime import datetime, timedelta

from kilocam.ask.alert_plans import check_alert_plan, describe_alert_needs
from kilocam.ask.answers.event_finder import EventFinder
from kilocam.ask.answers.pictures import describe_check, judge_pictures
from kilocam.ask.plan import QuestionPlan
from kilocam.ask.plan_result import PlanResult
from kilocam.ask.text_format import join_parts
from kilocam.ask.types import Reply
from kilocam.ask.wording.event_text import describe_subject, quote
from kilocam.core.languages import translate, translate_count
from kilocam.core.units import SECOND_US
from kilocam.events.search.clock_times import local_time_us


async def propose_alert(finder: EventFinder, plan: QuestionPlan, limit_s: float) -> Reply:
    """Describe the alert of a plan.

    Raises:
        UnsupportedQuestion: it would never fire, or always.
    """
    model = (await finder.data.picture_models()).vision
    check_alert_plan(plan, has_vision_model=bool(model))
    today = datetime.fromtimestamp(finder.now_us // SECOND_US, finder.zone).date()
    from_us, to_us = (local_time_us(today - timedelta(back), 0, finder.zone) for back in (1, 0))
    words = () if plan.description else plan.words
    found = await finder.find(
        replace(plan, from_us=from_us, to_us=to_us, words=words, labels=plan.candidate_labels)
    )
    # An event gives one alert, when it is new.
    new = (each for each in found.events if each.start_us >= from_us)
    found = replace(found, events=[e for e in new if plan.labels or not e.is_unknown_thing])
    parts = [
        translate(
            "Proposed alert: {what}.", what=join_parts(describe_subject(found.plan, 2), found.where)
        )
    ]
    if plan.description:
        parts.append(
            translate(
                "{model} checks each picture for {description}.",
                model=model, description=quote(plan.description),
            )
        )  # fmt: skip
    parts.append(describe_alert_needs(plan))
    if plan.unseen:
        parts.append(translate("One picture cannot show {words}.", words=quote(plan.unseen)))
    if found.events and (judged := await judge_pictures(finder, found, limit_s)):
        found = judged.matches
        parts += [_describe_trial(found, is_whole=not judged.open_count), describe_check(judged)]
    elif found.events and plan.description:
        found = await finder.with_coverage(replace(found, events=()))
        parts.append(translate("The pictures of yesterday could not be checked."))
    else:
        found = await finder.with_coverage(found)
        parts.append(_describe_trial(found, is_whole=True))
    text = join_parts(
        *parts, found.missing_text, translate("No alert is made until you confirm it.")
    )
    return finder.make_reply(found, text, found.events)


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
