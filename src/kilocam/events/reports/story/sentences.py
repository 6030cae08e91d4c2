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
from kilocam.core.types.object_classes import SPEECH, UNKNOWN
from kilocam.core.units import SECOND_US
from kilocam.events.kinds.event_attributes import DELIVERED, FACE_STRANGER
from kilocam.events.moves import (
    STAY_RULE_KINDS,
    has_only_stood,
    is_arrival,
    is_departure,
    is_parked_thing,
)
from kilocam.events.public_event import describe_plate
from kilocam.events.reports.story.facts import NO_PATH, ObjectPath, StoryFacts
from kilocam.events.reports.story.importance import rank_subject
from kilocam.events.search.query_parser import class_noun
from kilocam.events.types import Event
from kilocam.events.weak_classes import sure_label

MAX_TITLE_LENGTH = 60
_MAX_OTHERS = 3
_GONE_US = 15 * SECOND_US
"""An object counts as gone if it was not seen for this time; before that it may still be there."""
_ARRIVALS = {
    "left": translatable("came from the left"),
    "right": translatable("came from the right"),
    "top": translatable("came from the top of the picture"),
    "bottom": translatable("came from the bottom of the picture"),
}
_HEADINGS = {
    "left": translatable("moved to the left"),
    "right": translatable("moved to the right"),
    "closer": translatable("came closer"),
    "away": translatable("moved away"),
}
_DEPARTURES = {
    "left": translatable("went off to the left"),
    "right": translatable("went off to the right"),
    "top": translatable("went off at the top"),
    "bottom": translatable("went off at the bottom"),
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
    """Write an incident's story in at most three sentences; masks must be applied already."""
    if not facts.events:
        return []
    others = _join(_tell_others(facts, name_camera))
    recognised = (StoryClause(_tell_recognised(e), e, e.start_us) for e in facts.list_recognised())
    heard = _join(sorted([*_tell_heard(facts.events), *recognised], key=lambda each: each.at_us))
    if others and heard:
        others[-1] = replace(others[-1], text=f"{others[-1].text};")
    sentences = [*_tell_main(facts, now_us), others + heard]
    return [clause for each in sentences if each for clause in _as_sentence(each)]


def tell_in_message(event: Event, path: ObjectPath, now_us: int) -> list[StoryClause]:
    """The story of one object for a notification.

    It has no plate, face or speech, because it passes through other companies' servers.
    """
    facts = StoryFacts(events=(replace(event, plate="", face=""),), path=path)
    return tell_story(facts, now_us) if event.shows_object else []


def split_description(description: str) -> tuple[str, str]:
    """The title and the sentences of an incident's description; a caption has no title."""
    title, _, text = description.partition(": ")
    return (title, text) if text and len(title) <= MAX_TITLE_LENGTH else ("", description)


def join_clauses(clauses: Sequence[StoryClause]) -> str:
    """A story as plain text."""
    return " ".join(each.text for each in clauses)


def name_subject(facts: StoryFacts) -> str:
    """Name a story's subject: "a person in blue", "two people", or "something" if unsure."""
    main = facts.events[0]
    if not sure_label(main):
        return translate("something")
    return _name_many(main, facts) if main.label in facts.several else _name_one(main)


def list_subjects(facts: StoryFacts) -> tuple[str, ...]:
    """The classes that a story names, people first. `unknown` stands for doubtful ones alone."""
    paths = {each.event.id: each.path for each in facts.candidates}
    events = sorted((*facts.events, *facts.recognised), key=rank_subject)
    labels = [sure_label(e) for e in events if not is_scenery(e, paths.get(e.id, NO_PATH))]
    return tuple(dict.fromkeys(filter(None, labels))) or ((UNKNOWN,) if labels else ())


def is_scenery(event: Event, path: ObjectPath) -> bool:
    """Whether it is a thing that has only stood there, in a zone or not."""
    return has_only_stood(event) and not (path.heading or any(e.kind != "zone" for e in path.hits))


def _tell_main(facts: StoryFacts, now_us: int) -> Iterator[list[StoryClause]]:
    """The sentences about the main object: where from, across what, how long, and where to."""
    main, path = facts.events[0], facts.path
    if not main.shows_object or is_scenery(main, path):
        return
    is_gone, label = now_us - main.end_us > _GONE_US, sure_label(main)
    way = [(translate(_ARRIVALS[e]), main.start_us) for e in _ARRIVALS if e == path.first_edge]
    is_only_hit = main.start_us == main.end_us and any(e.kind in STAY_RULE_KINDS for e in path.hits)
    if is_departure(main) and not is_only_hit:
        way.append((translate("set off"), main.start_us))
    way += [
        (translate(words, rule=quote(hit.title)), hit.at_us)
        for hit in path.hits
        if (words := _HITS.get(hit.direction or hit.kind))
    ]
    if is_gone and path.last_edge in _DEPARTURES:
        end = [(translate(_DEPARTURES[path.last_edge]), main.end_us)]
    else:
        end = [
            (translate(_HEADINGS[e]), _best_moment(main)) for e in _HEADINGS if e == path.heading
        ]
    if is_arrival(main) and not is_only_hit:
        end.append((translate("stopped"), main.end_us))
    subject, best_us = name_subject(facts), _best_moment(main)
    if label and main.label in facts.several:
        length = format_length(max(facts.length_us, main.end_us - main.start_us), zeros=False)
        text = translate("{things} were in view for {length}", things=subject, length=length)
        yield [StoryClause(text, main, best_us)]
        subject = translate("one of the {things}", things=_noun(label, 2))
    elif not (is_departure(main) or is_arrival(main)):
        way.append((_tell_stay(main, is_gone=is_gone), best_us))
    if clauses := [StoryClause(text, main, at_us) for text, at_us in (*way, *end)]:
        yield _join([replace(clauses[0], text=f"{subject} {clauses[0].text}"), *clauses[1:]])


def _best_moment(event: Event) -> int:
    """The time of an event's best picture, or its start if that is outside this move."""
    return event.best_us if event.start_us <= event.best_us <= event.end_us else event.start_us


def _tell_stay(event: Event, *, is_gone: bool) -> str:
    if (length_us := event.end_us - event.start_us) < SECOND_US:
        return translate("was in view for a moment" if is_gone else "is in view")
    return translate(
        "was in view for {length}" if is_gone else "has been in view for {length}",
        length=format_length(length_us, zeros=False),
    )


def _tell_others(facts: StoryFacts, name_camera: Callable[[str], str]) -> list[StoryClause]:
    """The clauses about the other objects, except parked and doubtful ones.

    Their colours are left out, as those are often wrong.
    """
    (main, *others), clauses = facts.events, list[StoryClause]()
    named = {(main.camera, sure_label(main))}
    for each in others:
        key = each.camera, sure_label(each)
        if not (each.shows_object and key[1]) or is_parked_thing(each) or key in named:
            continue
        named.add(key)
        plain = replace(each, colours=())
        text = _name_many(each, facts) if each.label in facts.several else _name_one(plain)
        if each.camera != main.camera:
            text = translate("{what} at {camera}", what=text, camera=name_camera(each.camera))
        text = text if clauses else translate("also seen: {what}", what=text)
        clauses.append(StoryClause(text, each, _best_moment(each)))
    return clauses[:_MAX_OTHERS]


def _tell_heard(events: Sequence[Event]) -> Iterator[StoryClause]:
    """The clauses about speech, sounds and the doorbell. The speaker is always "somebody"."""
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
    """Name one object, such as "a red car". Its second colour is often the background's."""
    thing = add_colours(_noun(sure_label(event)), event.colours[:1], worn=event.label == "person")
    text = translate("an {thing}" if thing[0] in "aeiou" else "a {thing}", thing=thing)
    return f"{text} {describe_plate(event)}".rstrip()


def _name_many(event: Event, facts: StoryFacts) -> str:
    """Name several objects: "two" for a pair, else "several", as one can make several events."""
    things = _noun(sure_label(event), 2)
    is_pair = event.label in facts.pairs
    return translate("two {things}" if is_pair else "several {things}", things=things)


def _join(clauses: Sequence[StoryClause]) -> list[StoryClause]:
    """Join clauses as in "a, b and c"."""
    if len(clauses) < 2:
        return list(clauses)
    last = replace(clauses[-1], text=translate("and {clause}", clause=clauses[-1].text))
    return [*(replace(each, text=f"{each.text},") for each in clauses[:-2]), clauses[-2], last]


def _as_sentence(clauses: Sequence[StoryClause]) -> list[StoryClause]:
    clauses = [replace(clauses[0], text=capitalise(clauses[0].text)), *clauses[1:]]
    return [*clauses[:-1], replace(clauses[-1], text=f"{clauses[-1].text}.")]
