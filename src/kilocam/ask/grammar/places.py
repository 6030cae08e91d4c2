"""The cameras of a plan, and the question back if a place is unclear."""

import difflib
import re
from collections.abc import Sequence
from dataclasses import replace

from kilocam.ask.grammar.noun_phrases import split_phrases
from kilocam.ask.plan import Intent, QuestionPlan, UnknownCameraQuestion
from kilocam.ask.text_format import format_camera, join_words
from kilocam.core.languages import translate
from kilocam.core.names import NamedCamera
from kilocam.events.search.lexicon import LINKS
from kilocam.events.search.named_cameras import NamedPlaces, find_cameras
from kilocam.events.search.place_words import AmbiguousPlace, add_place_words, is_place
from kilocam.events.search.query_parser import is_common

_AT_PLACE = ("in", "at", "on", "into", "inside", "to", "from", "of", "by", "near", "entered")
_MAX_CHOICES = 8
"""Cameras that are offered as a choice."""


def find_places(text: str, cameras: Sequence[NamedCamera]) -> NamedPlaces:
    """Find cameras by their names, by parts of them, and by other words for the same place.

    Raises:
        UnknownCameraQuestion: such a word fits several cameras.
    """
    try:
        return add_place_words(find_cameras(text, cameras, is_common), cameras, is_common)
    except AmbiguousPlace as error:
        raise unknown_camera_error(error.typed, error.cameras) from None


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
    if plan.cameras or plan.zones or plan.searches_text or plan.rules or plan.event:
        return ""
    is_about_view = plan.intent is Intent.LOOK_NOW
    for phrase in split_phrases(plan.remainder):
        if phrase[0] in _AT_PLACE and is_place(phrase[-1]) and not is_about_view:
            return " ".join(word for word in phrase if word not in LINKS)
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
