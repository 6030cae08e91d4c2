"""Says what keeps cameras from recognising something, and how to set it up."""

from collections.abc import Iterable

from kilocam.ask.answers.event_finder import EventFinder
from kilocam.ask.coverage import MAX_CAMERAS
from kilocam.ask.grammar.recognition.box_names import find_state, state_names
from kilocam.ask.grammar.recognition.plans import boxes_of
from kilocam.ask.plan import QuestionPlan, UnsupportedQuestion
from kilocam.ask.text_format import format_camera, join_first, join_parts
from kilocam.ask.wording.event_text import quote, quote_all
from kilocam.ask.wording.question_words import quote_words
from kilocam.core.languages import translate
from kilocam.core.types.state_boxes import StateBox

_MAX_SHOWN = 5


def name_cameras(cameras: Iterable[str]) -> str:
    """List the first few."""
    return join_first([format_camera(each) for each in cameras], _MAX_SHOWN)


async def find_sound_limits(finder: EventFinder, plan: QuestionPlan) -> tuple[list[str], str]:
    """Return the cameras of a plan that hear sounds, and why the others do not."""
    models, wanted = finder.setup.sound_models, set(finder.cameras_of(plan))
    cameras = [each for each in finder.cameras if each.id in wanted]
    regions = sorted({each.region for each in cameras}.difference(finder.data.silent_regions()))
    notes = [
        _describe_model(each, is_told=each in models) for each in regions if not models.get(each)
    ]
    able = [each.id for each in cameras if models.get(each.region)]
    checked = able[:MAX_CAMERAS]
    # Sound that is being analysed always has a last moment that is not analysed yet.
    progress = await finder.data.analysis(checked, finder.now_us) if checked else ()
    hearing = {each.windows.camera for each in progress if each.unanalysed_audio}
    if deaf := [each for each in checked if each not in hearing]:
        notes.append(translate("I find no sound track at {cameras}.", cameras=name_cameras(deaf)))
    return [each for each in able if each not in deaf], join_parts(*notes)


def describe_missing_sounds() -> str:
    """Say how to get the model for sounds."""
    return translate(
        'Sounds are only found after "{command}".', command="kilocam models add yamnet"
    )


def _describe_model(region: str, *, is_told: bool) -> str:
    if not region:
        return describe_missing_sounds()
    if is_told:
        return translate("Region {name}: {advice}", name=region, advice=describe_missing_sounds())
    return translate(
        "Region {name} does not tell whether it hears sounds: upgrade it.", name=region
    )


def describe_missing_setup(finder: EventFinder, plan: QuestionPlan) -> str:
    """Say why no camera recognises the state, parcel or face of a plan; empty if one does."""
    setup, further = finder.setup, plan.further
    if further.state_box:
        return _describe_missing_box(finder, plan)
    if plan.is_about_parcels and not setup.areas_at(plan.cameras):
        return translate(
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
        "pictures.", box=name,
    )  # fmt: skip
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
            raise UnsupportedQuestion(translate(
                "I can only tell whether {box} is {states}.", box=quote(box.name),
                states=quote_all(state_names(box)),
            ))  # fmt: skip
    return boxes


def unclear_box_error(boxes: Iterable[StateBox]) -> UnsupportedQuestion:
    """Ask which of several boxes is meant."""
    names = [f"{quote(each.name)} ({format_camera(each.camera)})" for each in boxes]
    shown = ", ".join(names[: 2 * _MAX_SHOWN])
    return UnsupportedQuestion(translate("Which one: {names}?", names=shown))
