"""Finds the cameras that a sentence names, and asks back if a place is unclear."""

import difflib
import re
from collections.abc import Sequence
from dataclasses import replace
from itertools import takewhile

from kilocam.ask.plan import Intent, QuestionPlan, UnknownCameraQuestion
from kilocam.ask.text_format import format_camera, join_words
from kilocam.core.languages import translate
from kilocam.core.names import NamedCamera
from kilocam.events.search.lexicon import LINKS, UNSEEN_VERBS, is_thing, kind_of
from kilocam.events.search.named_cameras import NamedPlaces, find_cameras
from kilocam.events.search.place_words import PLACE_WORDS, AmbiguousPlace, add_place_words, is_place
from kilocam.events.search.query_parser import is_common
from kilocam.events.search.vocabulary import COLOURS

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
