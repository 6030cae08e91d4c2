"""Takes cameras, zones, times and quoted phrases out of a sentence or a part of it."""

import re
from collections.abc import Sequence
from dataclasses import dataclass, replace
from datetime import tzinfo

from kilocam.ask.grammar.idioms import replace_idioms
from kilocam.ask.grammar.places import find_places, unknown_camera_error, with_cameras
from kilocam.ask.grammar.refusals import NO_RELATION, refusal, refuse_impossible
from kilocam.ask.grammar.remainder import QUOTED
from kilocam.ask.grammar.subjects import is_content
from kilocam.ask.grammar.times import protect_times, read_times
from kilocam.ask.plan import Intent, QuestionPlan
from kilocam.ask.reads.types import NO_SETUP, RecognitionSetup
from kilocam.core.names import NamedCamera
from kilocam.events.search.lexicon import kind_of
from kilocam.events.search.named_cameras import CAMERA_MARK, unquote_names
from kilocam.events.search.query_parser import correct_spelling, extract_zones, narrow_to_zones
from kilocam.events.search.vocabulary import COMMON_WORDS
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
