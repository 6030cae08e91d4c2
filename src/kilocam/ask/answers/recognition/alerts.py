"""Prepares the plan of an alert about a sound, a state, a parcel or a face."""

from dataclasses import replace

from kilocam.ask.answers.event_finder import EventFinder
from kilocam.ask.answers.recognition.limits import (
    describe_missing_setup,
    find_sound_limits,
    find_taught_boxes,
    name_cameras,
    unclear_box_error,
)
from kilocam.ask.grammar.refusals import WHO
from kilocam.ask.grammar.remainder import apply_remainder
from kilocam.ask.plan import QuestionPlan, UnusableAlert
from kilocam.ask.text_format import join_parts
from kilocam.ask.wording.question_words import quote_words
from kilocam.core.languages import translate
from kilocam.events.search.lexicon import LINKS


async def prepare_alert(finder: EventFinder, plan: QuestionPlan) -> tuple[QuestionPlan, str]:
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
