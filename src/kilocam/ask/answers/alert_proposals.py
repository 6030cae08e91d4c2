"""Proposes an alert, with what it would have found. Nothing is saved here."""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from datetime import datetime, timedelta

from kilocam.alerts.condition import ANY_PLATE, Condition
from kilocam.ask.alert_conditions import AlertReading, MissingModel, condition_of_plan
from kilocam.ask.answers.event_finder import EventFinder
from kilocam.ask.answers.pictures import describe_check, judge_pictures
from kilocam.ask.answers.recognition.limits import (
    describe_missing_setup,
    find_sound_limits,
    find_taught_boxes,
    name_cameras,
    unclear_box_error,
)
from kilocam.ask.grammar.refusals import WHO
from kilocam.ask.grammar.remainder import apply_remainder
from kilocam.ask.headline import Doubt, mark_doubt
from kilocam.ask.plan import NO_CONDITION, QuestionPlan, UnusableAlert
from kilocam.ask.plan_result import PlanResult
from kilocam.ask.text_format import format_length, join_parts, join_words
from kilocam.ask.types import Reply
from kilocam.ask.wording.event_text import (
    add_limits,
    describe_place,
    describe_subject,
    name_class,
    quote_all,
    quote_description,
    quote_words,
)
from kilocam.core.languages import translate, translate_count
from kilocam.core.problem_kinds import describe_problem
from kilocam.core.units import SECOND_US
from kilocam.events.search.clock_times import local_time_us
from kilocam.events.search.lexicon import LINKS


async def read_condition(finder: EventFinder, plan: QuestionPlan) -> AlertReading:
    """Return the condition of a plan, with the models that its cameras have.

    Raises:
        UnusableAlert: it would never fire, or always.
    """
    finder.data.focus(plan.cameras or finder.names)
    plan, note = await _prepare_alert(finder, plan)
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
    parts = [_describe_proposal(shown, condition), mark_doubt(Doubt.READING, reading.note)]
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


async def _prepare_alert(finder: EventFinder, plan: QuestionPlan) -> tuple[QuestionPlan, str]:
    """Return the plan that a condition can check, and what the user must know about it.

    Raises:
        UnsupportedQuestion: the alert would never fire.
    """
    further = plan.further
    if note := describe_missing_setup(finder, plan):
        if further.names:
            raise UnusableAlert(join_parts(translate(WHO), note))
        if not (plan.labels and plan.remainder):
            raise UnusableAlert(note)
        return plan.without_recognition(), note  # such as a person with a parcel
    if further.faces or further.names:
        cameras = name_cameras(finder.setup.face_cameras(plan.cameras))
        return plan, translate(
            "A face counts only if it is seen well at {cameras}.", cameras=cameras
        )
    if further.state_box:
        boxes = find_taught_boxes(finder, plan)
        if len({each.name.lower() for each in boxes}) > 1:
            raise unclear_box_error(boxes)
        if plan.hours and further.states and not (plan.changes or further.absence):
            plan = replace(plan, min_seconds=plan.min_seconds or 1)  # also if it was open before
        plan = replace(plan, changes=not plan.min_seconds)
    elif plan.is_about_sounds:
        note = find_sound_limits(finder, plan)[1]
    if not plan.is_recognised:
        return plan, note
    if words := [each for each in plan.remainder if each not in LINKS]:
        note = join_parts(note, translate("I left out {words}.", words=quote_words(words, "and")))
    if further.sounds == ("doorbell",):  # the word also finds the signal of its button
        return apply_remainder(plan.without_recognition(), further.sounds), note
    return apply_remainder(replace(plan, labels=()), ()), note


def _describe_proposal(plan: QuestionPlan, condition: Condition) -> str:
    """Describe the subject and the place, and then each further part in a sentence."""
    what: str = describe_subject(plan, 2)
    if condition.problems:
        what = add_limits(quote_all([describe_problem(e).title for e in condition.problems]), plan)
    elif condition.absence:
        what = translate("no {things}", things=what)
    first = translate("Proposed alert: {what}.", what=join_parts(what, describe_place(plan)))
    return join_parts(first, *_describe_further(condition))


def _describe_further(condition: Condition) -> Iterator[str]:
    if condition.rules:
        yield translate("It counts the hits of the rule {rules}.", rules=quote_all(condition.rules))
    if condition.direction == "left_to_right":
        yield translate("Only the way in counts.")
    elif condition.direction:
        yield translate("Only the way out counts.")
    if condition.important:
        yield translate("Only important ones count, such as a person at night or a stranger.")
    if condition.min_count:
        yield translate("At least {count} must be in view at once.", count=condition.min_count)
    if condition.with_classes:
        things = _name_classes(condition.with_classes, 1)
        yield translate("In view at the same time: {things}.", things=things)
    if condition.excluded_classes:
        things = _name_classes(condition.excluded_classes, 2)
        yield translate("{things!c} do not count.", things=things)
    if condition.plate == ANY_PLATE:
        yield translate("Each plate that is read counts.")
    if (absence := condition.absence) and absence.for_s:
        length = format_length(absence.for_s * SECOND_US, zeros=False)
        yield translate("It fires when that has lasted {length}.", length=length)
    elif absence:
        yield translate(
            "It fires at {end} if that has lasted since {start}.",
            start=absence.since,
            end=absence.by,
        )


def _name_classes(names: Sequence[str], many: int) -> str:
    return join_words([name_class(each, many) for each in names])
