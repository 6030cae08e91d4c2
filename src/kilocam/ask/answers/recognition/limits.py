"""Says what keeps cameras from recognising something, and how to set it up."""

from collections.abc import Iterable

from kilocam.ask.answers.event_finder import EventFinder
from kilocam.ask.grammar.recognition.box_names import find_state, state_names
from kilocam.ask.grammar.recognition.plans import boxes_of
from kilocam.ask.plan import QuestionPlan, UnsupportedQuestion
from kilocam.ask.text_format import format_camera, format_clock, join_first, join_parts
from kilocam.ask.wording.event_text import quote, quote_all, quote_words
from kilocam.core.languages import translate
from kilocam.core.types.object_classes import SOUND
from kilocam.events.kinds.state_boxes import StateBox

_MAX_SHOWN = 5


def name_cameras(cameras: Iterable[str]) -> str:
    """List the first few."""
    return join_first([format_camera(each) for each in cameras], _MAX_SHOWN)


def find_sound_limits(finder: EventFinder, plan: QuestionPlan) -> tuple[list[str], str]:
    """Return the cameras of a plan that heard most of its time, and why the others did not."""
    setup, wanted = finder.setup, set(finder.cameras_of(plan))
    own = {e.camera: e for e in setup.abilities if e.label == SOUND and e.camera in wanted}
    regions = {e.region for e in finder.cameras if e.id in own and own[e.id].missing_model}
    notes = [*map(_describe_model, sorted(regions)), _describe_unanswered(finder, wanted - {*own})]
    if deaf := sorted(wanted.difference(own, setup.unanswered_cameras)):
        notes.append(translate("I find no sound track at {cameras}.", cameras=name_cameras(deaf)))
    starts = {each.camera: each.first_us for each in own.values() if not each.missing_model}
    from_us, to_us = finder.search_range(plan)
    if from_us is not None and (late := sorted(e for e in starts if starts[e] > from_us)):
        notes.append(
            translate(
                "Sounds at {cameras} are recognised only since {time}.",
                cameras=name_cameras(late),
                time=format_clock(max(starts.values())),
            )
        )
        middle_us = (from_us + min(to_us, finder.now_us)) // 2
        starts = {camera: at_us for camera, at_us in starts.items() if at_us <= middle_us}
    return sorted(starts), join_parts(*notes)


def _describe_model(region: str) -> str:
    advice = translate(
        'Sounds are only found after "{command}".', command="kilocam models add yamnet"
    )
    return translate("Region {name}: {advice}", name=region, advice=advice) if region else advice


def _describe_unanswered(finder: EventFinder, cameras: Iterable[str]) -> str:
    """Every answer names the silent regions anyway."""
    unanswered, silent = finder.setup.unanswered_cameras & {*cameras}, finder.data.silent_regions()
    ids = [e.id for e in finder.cameras if e.id in unanswered and e.region not in silent]
    return (
        translate(
            "The site of {cameras} does not tell what it recognises: check its link, or upgrade "
            "it.",
            cameras=name_cameras(ids),
        )
        if ids
        else ""
    )


def describe_missing_setup(finder: EventFinder, plan: QuestionPlan) -> str:
    """Say why no camera recognises the state, parcel or face of a plan; empty if one does."""
    setup, further = finder.setup, plan.further
    unanswered = _describe_unanswered(finder, finder.cameras_of(plan))
    if further.state_box:
        note = _describe_missing_box(finder, plan)
        return note and join_parts(unanswered, note)
    if plan.is_about_parcels and not setup.areas_at(plan.cameras):
        return unanswered or translate(
            "Parcels are not watched for there: draw a parcel area on the page of the camera."
        )
    if (further.faces or further.names) and not setup.face_cameras(plan.cameras):
        return translate("Faces are switched off there, or you may not see names.")
    if unknown := [each for each in further.names if not setup.find_people(each)]:
        return translate("Nobody is enrolled as {name}.", name=quote_all(unknown))
    return ""


def _describe_missing_box(finder: EventFinder, plan: QuestionPlan) -> str:
    boxes = boxes_of(plan, finder.setup, finder.cameras)
    if any(each.is_taught for each in boxes):
        return ""
    name = quote(boxes[0].name) if boxes else quote_words([plan.further.state_box])
    text = translate(
        "The states of {box} are not taught there: under States, draw a box and sort a few "
        "pictures.",
        box=name,
    )
    taught = sorted({quote(each.name) for each in finder.setup.boxes if each.is_taught})
    others = translate("Taught so far: {boxes}.", boxes=join_first(taught, _MAX_SHOWN))
    return join_parts(text, others if taught else "")


def find_taught_boxes(finder: EventFinder, plan: QuestionPlan) -> list[StateBox]:
    """Return the taught boxes of a plan.

    Raises:
        UnsupportedQuestion: one lacks a state of the plan.
    """
    boxes = [each for each in boxes_of(plan, finder.setup, finder.cameras) if each.is_taught]
    for box in boxes:
        if not all(find_state(box, each) for each in plan.further.states):
            raise UnsupportedQuestion(
                translate(
                    "I can only tell whether {box} is {states}.",
                    box=quote(box.name),
                    states=quote_all(state_names(box)),
                )
            )
    return boxes


def unclear_box_error(boxes: Iterable[StateBox]) -> UnsupportedQuestion:
    """Ask which of several boxes is meant."""
    names = [f"{quote(each.name)} ({format_camera(each.camera)})" for each in boxes]
    shown = ", ".join(names[: 2 * _MAX_SHOWN])
    return UnsupportedQuestion(translate("Which one: {names}?", names=shown))
