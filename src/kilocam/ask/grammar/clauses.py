"""Takes cameras, zones, times and quoted phrases out of a sentence or a part of it."""

import difflib
import re
from collections.abc import Sequence
from dataclasses import dataclass, replace
from datetime import tzinfo
from itertools import takewhile

from kilocam.ask.grammar.idioms import replace_idioms
from kilocam.ask.grammar.refusals import NO_RELATION, refusal, refuse_impossible
from kilocam.ask.grammar.remainder import QUOTED
from kilocam.ask.grammar.subjects import is_content
from kilocam.ask.grammar.times import protect_times, read_times
from kilocam.ask.plan import Intent, QuestionPlan, UnknownCameraQuestion
from kilocam.ask.reads.types import NO_SETUP, RecognitionSetup
from kilocam.ask.text_format import format_camera, join_words
from kilocam.core.languages import translate
from kilocam.core.names import NamedCamera
from kilocam.events.search.lexicon import LINKS, UNSEEN_VERBS, is_thing, kind_of
from kilocam.events.search.named_cameras import (
    CAMERA_MARK,
    PLACE_WORDS,
    AmbiguousPlace,
    NamedPlaces,
    add_place_words,
    find_cameras,
    is_place,
    unquote_names,
)
from kilocam.events.search.query_parser import (
    correct_spelling,
    extract_zones,
    is_common,
    narrow_to_zones,
)
from kilocam.events.search.vocabulary import COLOURS, COMMON_WORDS
from kilocam.fleet.rules import CameraZone

_NAME_AFTER_CAMERA = re.compile(r"\bcam(?:era)?\s+'?([a-z0-9][\w-]*)")
_NAME_BEFORE_CAMERA = re.compile(r"(?:\bthe |^)([a-z][\w-]*) cam(?:era)?\b")
_ANY_CAMERA = re.compile(
    r"(?:\b(?:which|what|any|every|each|no|a|your|my|our|\w+iest|quietest|active|security)|~) "
    r"cam(?:era)?\b"
)
"""The word after this is what the camera did, not its name."""
_ELSEWHERE = re.compile(
    r",? (?:(?:any|every)where,? (?:but|other than)|(?:(?:on|at) )?(?:all|any|every) cam\w* but"
    r"|except(?: for)?|excluding|other than|apart from|besides|(?:but|though"
    r"|(?<=, )) ?not(?: counting)?|not counting|(?:but )?(?:leav\w+ out|(?<=camera )bar|(?:that"
    r"|which|who) (?:was|were) not|(?<!the )(?<!a )skip|ignor(?:e|ing)|exclude|minus))(?: at| in"
    r"| on| from)?(?: the)? ~(?: (?:and|or)(?: the)? ~)*"
)
_INTO_ZONE = re.compile(
    r"(?:\b(?:enter(?:s|ed|ing)?|onto|across|near|or|and) |^|(?<=\baround )|(?<=\bto )|(?<=\bby ))"
    r"(?=the )"
)

_AT_PLACE = re.compile(r"\b(?:in|at|on|into|inside|to|from|enter\w*) (?:the |my |our )?(?=(.+))")
_ONLY_PLACES = ("room", "elevator", "rooftop")
_WHOLE_SITE = (["shop"], ["store"])
_ALSO_OTHER_WORDS = ("drive", "parking", "till", "lot", "lift")
_LEAD_TO_PLACE = ("to", "into", "from", "of", "by", "for")
_WORD_PAIR = re.compile(r"([\w/:-]+),? (?=([a-z]+))")
_NO_ATTRIBUTE = re.compile(
    r".*\d.*|hour|motion|movement|recap|headcount|ppl|live|noises?|\w+ing|vest|jacket"
)
_SPOKEN = re.compile(r"\b(?:sa(?:id|ys?|ying)|mention\w*|signs?|reads|heard?)\b")
_MAX_CHOICES = 8
"""Cameras that are offered as a choice."""


@dataclass(frozen=True, slots=True, kw_only=True)
class QuestionContext:
    """What the words of a sentence refer to."""

    cameras: Sequence[NamedCamera]
    zone_names: Sequence[str]
    now_us: int
    zone: tzinfo
    previous: QuestionPlan | None
    rules: Sequence[CameraZone] = ()
    setup: RecognitionSetup = NO_SETUP


@dataclass(frozen=True, slots=True, kw_only=True)
class Clause:
    """A text, and the plan with its places, times and phrases."""

    original: str
    text: str
    """In plain words, without times, and with `CAMERA_MARK` for each camera."""
    plan: QuestionPlan


def read_clause(text: str, context: QuestionContext, intent: Intent = Intent.FIND) -> Clause:
    """Read the parts that all kinds of sentences have.

    Raises:
        InvalidEventRequest: a time or a camera is unclear, or nobody can answer it.
    """
    rest = unquote_names(text, context.cameras)
    rest = re.sub(r"~ ?(?=\d)", "around ", rest).replace(CAMERA_MARK, " ")
    phrases = tuple(QUOTED.findall(rest))
    rest = " ".join(QUOTED.sub(" ", rest).split())
    rest = protect_times(rest)
    zones, zoneless = extract_zones(
        _INTO_ZONE.sub("in ", rest), context.zone_names, context.cameras
    )
    places = find_places(zoneless if zones else rest, context.cameras)
    plan = QuestionPlan(intent=intent, phrases=phrases, zones=zones)
    plan = with_cameras(plan, places.cameras, places.groups, context.cameras)
    rest, is_elsewhere = _ELSEWHERE.subn(" ", places.text)
    if is_elsewhere:
        others = [each.id for each in context.cameras if each.id not in places.cameras]
        if CAMERA_MARK in rest or not others:
            raise refusal(NO_RELATION)
        plan = with_cameras(plan, others, (), context.cameras)
    if (ids := narrow_to_zones(plan.cameras, zones, context.cameras)) is None:
        return read_clause(text, replace(context, zone_names=()), intent)
    if ids != plan.cameras:
        plan = with_cameras(plan, ids, plan.groups, context.cameras)
    rest = replace_idioms(correct_spelling(rest), is_question=intent is not Intent.ALERT)
    refuse_impossible(rest)
    rest, plan = read_times(rest, plan, context.now_us, context.zone)
    named = _ANY_CAMERA.sub(CAMERA_MARK, rest)
    for name in (*_NAME_AFTER_CAMERA.findall(named), *_NAME_BEFORE_CAMERA.findall(named)):
        if is_content(name) and name not in COMMON_WORDS and not kind_of(name):
            raise unknown_camera_error(name, context.cameras)
    return Clause(
        original=text,
        text=" ".join(re.sub(r"^(?:\W*(?:on|at|in|the|~)\b)*[\s~]*,", "", rest).split()),
        plan=plan,
    )


def find_places(text: str, cameras: Sequence[NamedCamera]) -> NamedPlaces:
    """Find cameras by their names, by parts of them, and by other words for the same place.

    Raises:
        UnknownCameraQuestion: such a word fits several cameras.
    """
    try:
        named = find_cameras(text, cameras, is_common)
        found = add_place_words(named, cameras, is_common)
        if _SPOKEN.search(text):
            return found
        bare = replace(named, text=_WORD_PAIR.sub(_add_preposition, named.text))
        terse = add_place_words(bare, cameras, is_common)
        return terse if len(terse.cameras) > len(found.cameras) else found
    except AmbiguousPlace as error:
        raise unknown_camera_error(error.typed, error.cameras) from None


def _add_preposition(found: re.Match[str]) -> str:
    """Write "trucks dock today" with its "at". "Garage door" is one place, "cars drive" none."""
    before, word = found[1], found[2]
    if not is_place(word) or word in _ALSO_OTHER_WORDS or f"{before} {word}" == "car door":
        return found[0]
    is_apart = kind_of(before) or is_common(before) or _NO_ATTRIBUTE.fullmatch(before)
    is_bare = before in _LEAD_TO_PLACE or (is_apart and before not in LINKS | COLOURS | PLACE_WORDS)
    return f"{before} at the " if is_bare else found[0]


def with_cameras(
    plan: QuestionPlan, ids: Sequence[str], groups: Sequence[str], cameras: Sequence[NamedCamera]
) -> QuestionPlan:
    """Set the cameras of a plan; a group names its cameras only if all are among them."""
    wanted = set(ids)
    members = {name: {each.id for each in cameras if name in each.groups} for name in groups}
    whole = tuple(name for name, some in members.items() if some and some <= wanted)
    single = wanted.difference(*(members[name] for name in whole))
    names = [f"{each.id} {each.name}" for each in cameras if each.id in single]
    return replace(
        plan,
        cameras=tuple(ids),
        groups=whole,
        places=(
            *(each for each in ids if each in single),
            *(translate("the {group} cameras", group=name) for name in whole),
        ),
        place_words=frozenset(re.findall(r"[^\W_]+", " ".join([*names, *whole]).lower())),
    )


def find_unknown_place(plan: QuestionPlan) -> str:
    """Return "kitchen" of "was anyone in the kitchen?", if the plan has no other place."""
    if plan.remainder[-2:-1] == ("and",) and is_place(plan.remainder[-1]):
        return plan.remainder[-1]
    if plan.cameras or plan.zones or plan.searches_text or plan.rules or plan.event:
        return ""
    for phrase in _AT_PLACE.findall(" ".join(plan.remainder)):
        words = list(takewhile(lambda word: word not in LINKS, phrase.split()))
        ends = [at + 1 for at, word in enumerate(words) if is_place(word)]
        if ends and words not in _WHOLE_SITE and plan.intent is not Intent.LOOK_NOW:
            return " ".join(words[: ends[-1]])
    for word in plan.remainder if plan.intent is not Intent.LOOK_NOW else ():
        one = word.removesuffix("s")
        is_subject = not plan.labels and plan.remainder[-1] not in UNSEEN_VERBS
        has_thing = any(map(is_thing, plan.remainder)) or {"gate", "open"} & {*plan.remainder}
        if one in _ONLY_PLACES or (is_place(one) and is_subject and not has_thing):
            return word
    return next((word for word in plan.remainder if word.endswith(("upstairs", "downstairs"))), "")


def unknown_camera_error(name: str, cameras: Sequence[NamedCamera]) -> UnknownCameraQuestion:
    """Return the error that offers the cameras whose names are most like this one."""
    if not cameras:
        return UnknownCameraQuestion(translate("There is no camera yet."))
    names = [format_camera(each.id) for each in cameras]
    similar = difflib.get_close_matches(name, names, n=_MAX_CHOICES, cutoff=0)
    choices = sorted(similar, key=names.index)
    options = [*choices]
    if rest := len(cameras) - len(options):
        options.append(translate("one of {count} others", count=rest))
    text = translate("Which one: {names}?", names=join_words(options, "or"))
    return UnknownCameraQuestion(text, name, choices)
