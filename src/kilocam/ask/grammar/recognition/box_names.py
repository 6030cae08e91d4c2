"""Finds the box and the state that some words mean, whatever the user has called them."""

import re
from collections.abc import Sequence
from functools import lru_cache

from kilocam.core.languages.dictionary import load_dictionary
from kilocam.core.languages.language_file import language_paths
from kilocam.core.names import NamedCamera, fold_name
from kilocam.events.kinds.state_boxes import StateBox

STATE_FORMS = {
    "open": "open opens opened opening openings ajar raised up",
    "closed": "closed close closes closing shut shuts lowered down",
    "locked": "locked lock locks", "unlocked": "unlocked unlock unlocks",
    "on": "on lit", "off": "off", "out": "out outside",
    "free": "free frees freed empty vacant available clear unoccupied",
    "occupied": "occupied taken full",
}  # fmt: skip
"""The words for the usual states."""
_USUAL = {form: state for state, forms in STATE_FORMS.items() for form in forms.split()}
_USUAL |= {"auf": "open", "zu": "closed", "an": "on", "aus": "off"}  # else German prepositions
_PAIRS = (("open", "closed"), ("locked", "unlocked"), ("on", "off"), ("free", "occupied"))
OPPOSITES = {one: other for pair in _PAIRS for one, other in (pair, pair[::-1])}
_GENERAL_WORDS = frozenset({"door", "parking", "space", "spot"})
"""People add these to a name: "the garage door" for a box `garage`."""


@lru_cache(maxsize=4096)
def list_spellings(name: str) -> tuple[str, ...]:
    """A name in lower case, and as it arrives in a question that was translated."""
    plain = " ".join(re.findall(r"[^\W_]+", name.lower()))
    dictionaries = map(load_dictionary, language_paths().values())
    meanings = (
        each.meaning(plain) for each in dictionaries if all(map(each.meaning, plain.split()))
    )
    return tuple(dict.fromkeys(filter(None, (plain, *meanings))))


def usual_state(name: str) -> str:
    """Return "closed" for "shut" or "geschlossen"; other names stay."""
    return next((_USUAL[each] for each in list_spellings(name) if each in _USUAL), name.lower())


def state_names(box: StateBox) -> list[str]:
    """The names of its states."""
    return [each.name for each in box.states]


def find_state(box: StateBox, word: str) -> str:
    """The state of a box that a word means; empty if it has none."""
    own = (
        each for each in state_names(box) if word.lower() in (each.lower(), *list_spellings(each))
    )
    usual = (each for each in state_names(box) if usual_state(each) == usual_state(word))
    return next(own, next(usual, ""))


def find_boxes(
    name: str, boxes: Sequence[StateBox], cameras: Sequence[NamedCamera]
) -> list[StateBox]:
    """The boxes with this name; else those whose name has its words, beside their camera's."""
    wanted = _words(name)
    named = [(box, _words(each)) for box in boxes for each in list_spellings(box.name)]
    found = [box for box in boxes if box.name.lower() == name.lower()]
    found = found or [box for box, words in named if words == wanted]
    if wanted and not found:
        places = {each.id: f"{each.id} {each.name}" for each in cameras}
        called = {camera for camera, place in places.items() if wanted <= _words(place)}
        if called and wanted <= _GENERAL_WORDS:  # "the door" is the front door, not the garage's
            named = [each for each in named if each[0].camera in called]
        found = [
            box
            for box, words in named
            if wanted < words
            or words < wanted <= words | _GENERAL_WORDS | _words(places.get(box.camera, ""))
        ]
    return list(dict.fromkeys(found))


def _words(name: str) -> set[str]:
    words = {fold_name(each).removesuffix("s") for each in re.findall(r"[^\W_]+", name)}
    return words - {"the", "of"}
