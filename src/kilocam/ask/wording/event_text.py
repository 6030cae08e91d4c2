"""Names classes, places and single events in answers.

Text from cameras only appears in quotation marks, and is shortened. A plan has the words of a
question in English; they are quoted in the language of the answer.
"""

from collections.abc import Iterator, Sequence
from typing import Literal

from kilocam.ask.plan import TEXT_CLASSES, Intent, QuestionPlan
from kilocam.ask.text_format import (
    describe_hours,
    format_camera,
    format_length,
    format_range,
    format_zones,
    join_first,
    join_words,
)
from kilocam.core.languages import (
    ENGLISH,
    NounPhrase,
    add_colours,
    capitalise,
    current_language,
    join_all,
    translate,
    translate_noun,
    translate_term,
)
from kilocam.core.languages.formats import quote as quote  # noqa: PLC0414
from kilocam.core.types.object_classes import SOUND
from kilocam.core.units import SECOND_US
from kilocam.events.kinds.event_attributes import (
    DELIVERED,
    FACE_KNOWN,
    FACE_NOT_SEEN,
    FACE_STRANGER,
    TAKEN,
)
from kilocam.events.kinds.reported_events import FAULT_LABELS, SIGNAL_LABELS
from kilocam.events.public_event import describe_plate
from kilocam.events.search.back_translation import translate_back
from kilocam.events.search.lexicon import CLASS_GROUPS, CYCLIST
from kilocam.events.search.query_parser import class_noun
from kilocam.events.types import Event
from kilocam.fleet.names.zone_name import ZoneName

_MAX_PLACES = _MAX_LISTED = 10
_NOUNS = {*CLASS_GROUPS, CYCLIST, "event", *FAULT_LABELS, *SIGNAL_LABELS} - {"doorbell"}
"""Other classes name the system that sent the event."""
RECOGNISED_NOUNS = {
    FACE_STRANGER: ("stranger", "strangers"), FACE_KNOWN: ("known person", "known people"),
    FACE_NOT_SEEN: ("person without a clear face", "people without a clear face"),
    DELIVERED: ("parcel delivery", "parcel deliveries"),
    TAKEN: ("parcel removal", "parcel removals"),
}  # fmt: skip


def quote_all(words: Sequence[str], last: Literal["and", "or"] = "or") -> str:
    """Quote each word: `"a", "b" or "c"`."""
    return join_words([quote(each) for each in words], last)


def name_class(label: str, many: int = 1) -> NounPhrase:
    """The noun for `many` events of a class or group: `person`, `people`."""
    noun = label if label in _NOUNS else f"{label.replace('_', ' ')} event"
    return translate_noun(label, class_noun(noun, many), many)


def describe_classes(plan: QuestionPlan, many: int = 2) -> NounPhrase:
    """Describe classes and colours: `red cars`, `people in red or blue`."""
    if plan.is_recognised:
        return add_colours(_name_recognised(plan, many), plan.colours, worn=True)
    nouns = [name_class(kind, many) for kind in plan.class_names or ("event",)]
    return add_colours(
        NounPhrase(join_all(nouns, either=True), nouns[0].form),
        plan.colours,
        worn=plan.class_names == ("person",),
        either=plan.any_colour,
    )


def _name_recognised(plan: QuestionPlan, many: int) -> NounPhrase:
    further = plan.further
    if further.sounds:
        noun = name_class(SOUND, many)
        names = [translate_term("sound", each, each) for each in further.sounds]
        return NounPhrase(f"{noun} {quote_all(names)}", noun.form)
    if further.state_box:
        return NounPhrase(_name_state(further.state_box, further.states, plan.changes), "")
    if further.names:
        return NounPhrase(join_words(further.names, "or"), "")
    nouns = [_name_value(each, many) for each in further.faces or further.states]
    return NounPhrase(join_all(nouns, either=True), nouns[0].form)


def _name_state(box: str, states: Sequence[str], is_change: bool = False) -> str:
    if not states:
        return translate("changes of {box}", box=quote(box)) if is_change else quote(box)
    return translate(
        "{box} changing to {state}" if is_change else "{box} in the state {state}",
        box=quote(box),
        state=quote_all(states),
    )


def _name_value(value: str, many: int = 1) -> NounPhrase:
    return translate_noun(value, RECOGNISED_NOUNS[value][many != 1], many)


def describe_subject(plan: QuestionPlan, many: int) -> NounPhrase:
    """Describe what a plan looks for: `red cars in zone lawn (for at least 2 min)`."""
    classes = describe_classes(plan, many)
    text: str = classes
    plate = plan.plate_description if plan.plates else ""
    for detail in filter(None, (plate, quote_all([*searched_words(plan), *plan.phrases], "and"))):
        text = translate("{thing} with {detail}", thing=text, detail=detail)
    if zones := sorted(format_zones(plan.zones)):
        text = translate("{thing} in zone {zones}", thing=text, zones=join_all(zones, either=True))
    return NounPhrase(add_limits(text, plan), classes.form)


def searched_words(plan: QuestionPlan) -> Sequence[str]:
    """Its words for the user. Those of speech and signs were not translated."""
    return (
        translate_back(plan.words)
        if plan.words and TEXT_CLASSES.isdisjoint(plan.labels)
        else plan.words
    )


def add_limits(text: str, plan: QuestionPlan) -> str:
    """Add the conditions, the duration and the hours of a plan in brackets, if it has any."""
    limits = [] if plan.intent is Intent.ALERT else [*_describe_conditions(plan)]
    if plan.min_seconds:
        length = format_length(plan.min_seconds * SECOND_US, zeros=False)
        limits.append(translate("for at least {length}", length=length))
    if plan.hours:
        limits.append(describe_hours(plan.hours))
    return f"{text} ({', '.join(limits)})" if limits else text


def _describe_conditions(plan: QuestionPlan) -> Iterator[str]:
    further = plan.further
    if excluded := [name_class(each, 2) for each in further.excluded_classes]:
        yield translate("not counting {things}", things=join_words(excluded))
    if further.min_count > 1:
        yield translate("at least {count} at once", count=further.min_count)
    for name in further.with_classes:
        yield translate("with {thing} in view", thing=name_class(name))
    if rules := quote_all([(isinstance(e, ZoneName) and e.shown) or e for e in further.rules]):
        if further.direction == "left_to_right":
            yield translate("coming in through {rules}", rules=rules)
        elif further.direction:
            yield translate("going out through {rules}", rules=rules)
        else:
            yield translate("found by the rule {rules}", rules=rules)
    if related := plan.related:
        other = describe_subject(related.other, 1)
        yield translate(
            "up to {length} after {one} appeared{where}"
            if related.order == "after"
            else "up to {length} before {one} appeared{where}",
            length=format_length(related.within_s * SECOND_US, zeros=False),
            one=translate("an {thing}" if other[0] in "aeiou" else "a {thing}", thing=other),
            where=f" {describe_place(related.other)}".rstrip(),
        )


def describe_place(plan: QuestionPlan) -> str:
    """Describe the cameras of a plan: `at gate and yard`; empty for all cameras."""
    names = [format_camera(each) for each in plan.places or plan.cameras]
    return translate("at {cameras}", cameras=join_first(names, _MAX_PLACES)) if names else ""


def at_camera(what: str, camera: str) -> str:
    """Add the name of a camera: `red car at gate`."""
    return translate("{what} at {camera}", what=what, camera=format_camera(camera))


def describe_event(event: Event) -> str:
    """Describe one event: `person in red at gate, from … to …`."""
    times = format_range(event.start_us, event.end_us)
    return translate("{what}, from {range}", what=describe_object(event), range=times)


def list_events(events: Sequence[Event]) -> str:
    """Describe the first events in one sentence; empty if there is none."""
    listed = "; ".join(map(describe_event, events[:_MAX_LISTED]))
    return f"{capitalise(listed)}." if listed else ""


def describe_object(event: Event) -> str:
    """Describe class, colours and camera, or quote the text."""
    if event.state_box:
        return at_camera(_name_state(event.state_box, [event.state]), event.camera)
    value = event.face or event.state
    is_telling = value in RECOGNISED_NOUNS and value != FACE_NOT_SEEN
    noun = _name_value(value) if is_telling else name_class(event.label)
    what: str = event.name or add_colours(noun, event.colours, worn=event.label == "person")
    if event.plate:
        what += f" {describe_plate(event)}"
        if event.plate_match == "near":
            what = translate("{vehicle}, a near match,", vehicle=what)
    return at_camera(quote_event(event) or what, event.camera)


def quote_event(event: Event) -> str:
    """Quote what was said or read; empty for an object."""
    if event.is_foreign_speech:
        return translate("speech in another language")
    if event.label == SOUND and event.text:
        return quote(translate_term("sound", event.text, event.text))
    return quote(event.text) if event.text else ""


def quote_words(words: Sequence[str], last: Literal["and", "or"] = "or") -> str:
    """Quote each word: `"a", "b" or "c"`."""
    return quote_all(translate_back(words), last)


def quote_description(description: str) -> str:
    """Quote it in English. Word by word, it would be no sentence of another language."""
    return english_or(quote(description), translate("the description"))


def english_or(english: str, translated: str) -> str:
    """Choose between a text that exists only in English, and one that says less."""
    return english if current_language() == ENGLISH else translated
