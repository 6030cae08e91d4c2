"""Words a story in the current language. No model writes a word, and speech is only quoted."""

from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, replace

from kilocam.core.ids import EventSource
from kilocam.core.languages import (
    NounPhrase,
    add_colours,
    capitalise,
    translatable,
    translate,
    translate_noun,
    translate_term,
)
from kilocam.core.languages.formats import format_length, quote
from kilocam.core.types.object_classes import SPEECH
from kilocam.core.units import SECOND_US
from kilocam.events.kinds.event_attributes import DELIVERED, FACE_STRANGER
from kilocam.events.public_event import describe_plate
from kilocam.events.reports.story.facts import ObjectPath, StoryFacts
from kilocam.events.search.query_parser import class_noun
from kilocam.events.types import Event
from kilocam.events.weak_classes import is_unsure, is_weak

_MAX_OTHERS = 3
_GONE_US = 15 * SECOND_US
"""An object that was seen more recently may still be there."""
_ARRIVALS = {
    "left": translatable("{one} came from the left"),
    "right": translatable("{one} came from the right"),
    "top": translatable("{one} came from the top of the picture"),
    "bottom": translatable("{one} came from the bottom of the picture"),
}
_SEEN = translatable("{one} was seen")
_DEPARTURES = {
    "left": translatable("left the picture on the left"),
    "right": translatable("left the picture on the right"),
    "top": translatable("left the picture at the top"),
    "bottom": translatable("left the picture at the bottom"),
}
_HITS = {
    "left_to_right": translatable("went in through {rule}"),
    "right_to_left": translatable("went out through {rule}"),
    "zone": translatable("was in the zone {rule}"),
    "loitering": translatable("lingered ({rule})"),
    "left_object": translatable("was left alone ({rule})"),
    "speed": translatable("was too fast ({rule})"),
}


@dataclass(frozen=True, slots=True)
class StoryClause:
    """Some words with their punctuation, and the moment that shows them."""

    text: str
    event: Event
    at_us: int


def tell_story(
    facts: StoryFacts, now_us: int, name_camera: Callable[[str], str] = str
) -> list[StoryClause]:
    """Three sentences at most; the events must be as the reader may see them."""
    if not facts.events:
        return []
    main = facts.events[0]
    others = _join(_tell_others(facts, name_camera))
    recognised = (StoryClause(_tell_recognised(e), e, e.start_us) for e in facts.list_recognised())
    heard = _join(sorted([*_tell_heard(facts.events), *recognised], key=lambda each: each.at_us))
    if others and heard:
        others[-1] = replace(others[-1], text=f"{others[-1].text};")
    sentences = [others + heard]
    if main.shows_object:
        stay = [*_tell_stay(main, facts.path, now_us)]
        sentences[:0] = _join([*_tell_arrival(main, facts.path)]), _join(stay)
    return [clause for each in sentences if each for clause in _as_sentence(each)]


def tell_in_message(event: Event, path: ObjectPath, now_us: int) -> list[StoryClause]:
    """The story of one object for other companies' servers, without plate, face or speech."""
    facts = StoryFacts(events=(replace(event, plate="", face=""),), path=path)
    return tell_story(facts, now_us) if event.shows_object else []


def join_clauses(clauses: Sequence[StoryClause]) -> str:
    """A story as plain text."""
    return " ".join(each.text for each in clauses)


def _tell_arrival(main: Event, path: ObjectPath) -> Iterator[StoryClause]:
    text = translate(_ARRIVALS.get(path.first_edge, _SEEN), one=_name_one(main))
    yield StoryClause(text, main, main.start_us)
    for hit in path.hits:
        if words := _HITS.get(hit.direction or hit.kind):
            yield StoryClause(translate(words, rule=quote(hit.title)), main, hit.at_us)


def _tell_stay(main: Event, path: ObjectPath, now_us: int) -> Iterator[StoryClause]:
    length_us = main.end_us - main.start_us
    thing = translate("object") if main.is_unknown_thing else _noun(main.label)
    is_gone = now_us - main.end_us > _GONE_US
    if length_us >= SECOND_US:
        text = translate(
            "the {thing} was in view for {length}"
            if is_gone
            else "the {thing} has been in view for {length} so far",
            thing=thing,
            length=format_length(length_us, zeros=False),
        )
        yield StoryClause(text, main, main.best_us)
    elif is_gone:
        text = translate("the {thing} was in view for a moment", thing=thing)
        yield StoryClause(text, main, main.best_us)
    if is_gone and path.last_edge in _DEPARTURES:
        yield StoryClause(translate(_DEPARTURES[path.last_edge]), main, main.end_us)


def _tell_others(facts: StoryFacts, name_camera: Callable[[str], str]) -> list[StoryClause]:
    main, clauses = facts.events[0], list[StoryClause]()
    for each in sorted((e for e in facts.events if e.shows_object), key=is_weak):
        if each.label not in facts.several:
            text = "" if each is main else _name_one(each)
        elif each is main:
            text = translate("other {things}", things=_noun(each.label, 2))
        else:
            text = _doubt(_noun(each.label, 2), each)
        if each.camera != main.camera:
            text = translate("{what} at {camera}", what=text, camera=name_camera(each.camera))
        if text:
            text = text if clauses else translate("also seen: {what}", what=text)
            clauses.append(StoryClause(text, each, each.best_us))
    return clauses[:_MAX_OTHERS]


def _tell_heard(events: Sequence[Event]) -> Iterator[StoryClause]:
    """Nothing tells who has spoken, so no words are put into the mouth of the main object."""
    firsts = {each.label: each for each in reversed(events)}
    for each in sorted(firsts.values(), key=lambda each: each.start_us):
        if each.label == "doorbell":
            yield StoryClause(translate("the doorbell rang"), each, each.start_us)
        elif each.is_foreign_speech:
            yield StoryClause(translate("somebody spoke in another language"), each, each.start_us)
        elif each.label == SPEECH and each.source is EventSource.ANALYSIS:
            text = translate("somebody said {words}", words=quote(each.text))
            yield StoryClause(text, each, each.start_us)
        elif each.label == "sound" and each.source is EventSource.ANALYSIS and not each.sound:
            yield StoryClause(translate("a sound was heard"), each, each.start_us)


def _tell_recognised(event: Event) -> str:
    if event.sound:
        sound = translate_term("sound", event.sound, event.sound)
        return translate("a sound was heard ({sound})", sound=sound)
    if event.state_box:
        return translate("{box} was {state}", box=quote(event.state_box), state=quote(event.state))
    if event.state:
        is_delivered = event.state == DELIVERED
        return translate("a parcel was delivered" if is_delivered else "a parcel was taken")
    if event.name:
        return translate("{name} was recognised", name=quote(event.name))
    is_stranger = event.face == FACE_STRANGER
    return translate("a stranger was there" if is_stranger else "a known person was there")


def _noun(label: str, count: int = 1) -> NounPhrase:
    return translate_noun(label, class_noun(label, count), count)


def _name_one(event: Event) -> str:
    thing = add_colours(_noun(event.label), event.colours, worn=event.label == "person")
    text = translate("an {thing}" if thing[0] in "aeiou" else "a {thing}", thing=thing)
    return _doubt(f"{text} {describe_plate(event)}".rstrip(), event)


def _doubt(text: str, event: Event) -> str:
    return translate("{what} (unsure)", what=text) if is_unsure(event) else text


def _join(clauses: Sequence[StoryClause]) -> list[StoryClause]:
    """Make "a, b and c" of them."""
    if len(clauses) < 2:
        return list(clauses)
    last = replace(clauses[-1], text=translate("and {clause}", clause=clauses[-1].text))
    return [*(replace(each, text=f"{each.text},") for each in clauses[:-2]), clauses[-2], last]


def _as_sentence(clauses: Sequence[StoryClause]) -> list[StoryClause]:
    clauses = [replace(clauses[0], text=capitalise(clauses[0].text)), *clauses[1:]]
    return [*clauses[:-1], replace(clauses[-1], text=f"{clauses[-1].text}.")]
