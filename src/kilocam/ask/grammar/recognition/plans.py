"""Fits a plan to what is set up: the user's own names, and the filter for its events."""

from collections.abc import Collection, Iterator, Sequence
from dataclasses import replace

from kilocam.ask.grammar.recognition.box_names import find_boxes, find_state
from kilocam.ask.grammar.recognition.sentences import FACE_WORDS, PARCEL_WORDS
from kilocam.ask.grammar.refusals import NO_RELATION, refusal
from kilocam.ask.grammar.remainder import apply_remainder
from kilocam.ask.plan import Intent, QuestionPlan, UnsupportedQuestion
from kilocam.ask.reads.types import RecognitionSetup
from kilocam.core.languages import translate
from kilocam.core.names import NamedCamera
from kilocam.events.kinds.event_attributes import (
    DELIVERED,
    FACE_KNOWN,
    FACE_NOT_SEEN,
    FACE_STRANGER,
    TAKEN,
)
from kilocam.events.kinds.sounds import SOUNDS, expand_sounds
from kilocam.events.kinds.state_boxes import StateBox
from kilocam.events.search.lexicon import LINKS, is_visible_kind, kind_of
from kilocam.events.search.place_words import PLACE_WORDS
from kilocam.events.types import AttributeFilter, EventFilter

MAX_NAMES = 5


def settle_plan(
    plan: QuestionPlan, setup: RecognitionSetup, cameras: Sequence[NamedCamera]
) -> QuestionPlan:
    """Use the stored names, and drop the words for which a field stands.

    Raises:
        UnsupportedQuestion: a field has a value that does not exist, or two exclude each other.
    """
    if plan.versus:
        other = replace(plan.versus, further=plan.further, changes=plan.changes)
        plan = replace(plan, versus=settle_plan(other, setup, cameras))
    if plan.is_name and plan.labels == ("person",) and plan.words:
        plan = plan.with_further(names=(" ".join(plan.words).title()[:50],))
        plan = apply_remainder(replace(plan, is_name=False), ())
    _check_fields(plan)
    further = plan.further
    if (further.names or further.faces) and (further.sounds or further.states or further.state_box):
        plan = _ask_who(plan)
    if further.state_box:
        return _with_own_box(plan, boxes_of(plan, setup, cameras))
    if plan.is_about_parcels and setup.areas_at(plan.cameras):
        is_look = plan.intent is Intent.LOOK_NOW  # its words are a whole question
        words = plan.remainder if is_look else PARCEL_WORDS | PLACE_WORDS
        return _without_words(replace(plan, labels=()), words)
    if plan.further.faces and setup.face_cameras(plan.cameras):
        plan = _without_words(plan, FACE_WORDS)
    if plan.further.names and plan.intent is Intent.WHEN and not plan.event:
        plan = replace(plan, intent=Intent.FIND)  # each sighting is shown: a face, or a car
    names = (e for name in plan.further.names for e in setup.find_people(name) or [name])
    return plan.with_further(names=tuple(dict.fromkeys(names)))


def boxes_of(
    plan: QuestionPlan, setup: RecognitionSetup, cameras: Sequence[NamedCamera]
) -> list[StateBox]:
    """The boxes that a plan may mean."""
    here = [each for each in setup.boxes if not plan.cameras or each.camera in plan.cameras]
    return find_boxes(plan.further.state_box, here, cameras)


def list_filters(
    plan: QuestionPlan, wanted: EventFilter, setup: RecognitionSetup
) -> Iterator[EventFilter]:
    """Add the fields of a plan to a filter. Its events are those of all the results."""
    further = plan.further
    attributes = AttributeFilter(
        sounds=expand_sounds(further.sounds),
        states=further.states,
        faces=further.faces,
        state_boxes=(further.state_box,) if further.state_box else (),
    )
    if not further.names:
        yield replace(wanted, attributes=attributes)
    if further.sounds:  # the button of a doorbell and other systems report them as a class
        yield replace(wanted, labels=tuple(each.replace(" ", "_") for each in attributes.sounds))
    for found in filter(None, map(setup.names.find, further.names)):
        if found.person_ids:
            yield replace(wanted, attributes=replace(attributes, person_ids=found.person_ids))
        if found.plates and not further.faces:
            yield replace(wanted, labels=(), plates=found.plates)


def _check_fields(plan: QuestionPlan) -> None:
    further = plan.further
    for given, known in (
        (further.sounds, SOUNDS),
        (further.faces, (FACE_KNOWN, FACE_STRANGER, FACE_NOT_SEEN)),
        (() if further.state_box else further.states, (DELIVERED, TAKEN)),
    ):
        if wrong := set(given).difference(known):
            raise UnsupportedQuestion(
                translate(
                    "{name} is not known here. Choose from {names}.",
                    name=repr(min(wrong)),
                    names=", ".join(known),
                )
            )
    if further.names[MAX_NAMES:]:
        raise UnsupportedQuestion(translate("Name at most {count} people.", count=MAX_NAMES))
    has_two = further.sounds and (further.states or further.state_box)
    has_object = {*plan.labels} - {"person", "sound"} or plan.plate_words
    if has_two or (plan.is_recognised and has_object) or (further.names and further.faces):
        raise refusal(NO_RELATION)


def _ask_who(plan: QuestionPlan) -> QuestionPlan:
    """The answer to "did Anna take the parcel?" is who was there."""
    if plan.intent not in (Intent.ANY, Intent.FIND, Intent.WHEN):
        raise refusal(NO_RELATION)
    further = plan.further.model_copy(update={"names": (), "faces": ()})
    return replace(plan, further=further, intent=Intent.FIND, asks_who=True)


def _with_own_box(plan: QuestionPlan, boxes: Sequence[StateBox]) -> QuestionPlan:
    if len({each.name.lower() for each in boxes}) == 1:
        states = (find_state(boxes[0], each) or each for each in plan.further.states)
        plan = plan.with_further(state_box=boxes[0].name, states=tuple(dict.fromkeys(states)))
    if any(each.is_taught for each in boxes):
        return apply_remainder(replace(plan, labels=(), is_foreign=False), ())
    return plan


def _without_words(plan: QuestionPlan, words: Collection[str]) -> QuestionPlan:
    rest = [
        each
        for each in plan.remainder
        if each not in words and (kind_of(each) != "person" or is_visible_kind(each))
    ]
    return apply_remainder(plan, () if LINKS.issuperset(rest) else rest)
