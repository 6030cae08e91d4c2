"""Words the opposite of a question. A model that gives both the same answer cannot tell.

Small models understand "open" better than "not closed", and "a van" better than "no bus".
"""

import re

from kilocam.core.types.object_classes import ANIMAL, VEHICLE

_PAIRS = (
    ("open", "closed"), ("open", "shut"), ("opened", "closed"), ("locked", "unlocked"),
    ("empty", "full"), ("free", "occupied"), ("free", "taken"), ("clear", "blocked"),
    ("wet", "dry"), ("flooded", "dry"), ("clean", "dirty"), ("dark", "bright"), ("tidy", "messy"),
    ("busy", "empty"), ("crowded", "empty"), ("sunny", "cloudy"), ("on", "off"), ("up", "down"),
    ("broken", "intact"), ("there", "missing"), ("there", "gone"),
)  # fmt: skip
_ANTONYMS = {one: other for pair in reversed(_PAIRS) for one, other in (pair, pair[::-1])}
_ONLY_AT_THE_END = frozenset({"on", "off", "up", "down", "there"})
_EXISTS = re.compile(r"^((?:is|are) there) (?:(?:an?|any|some) |(no) )?")
_DETAIL = re.compile(r" (?:with|wearing|holding|carrying|pushing|pulling|using|in(?= an? )) ")
_RIDER = re.compile(r" (?:on|riding) an? (?:bicycle|bike|motorcycle|scooter|horse)$")
RIVALS = {
    "person": ("an animal",), "car": ("a truck",), "truck": ("a car",),
    "bus": ("a van", "a car"), "train": ("a truck", "a car"), "boat": ("a car",),
    VEHICLE: ("a person",), "bicycle": ("a motorcycle",), "motorcycle": ("a bicycle",),
    ANIMAL: ("a person",), "cat": ("a dog",), "dog": ("a cat", "a deer"), "bird": ("a plant",),
    **dict.fromkeys(("horse", "sheep", "cow", "bear"), ("a dog", "a deer")),
    **dict.fromkeys(("bag", "backpack", "suitcase", "handbag"), ("a bicycle", "a car")),
}  # fmt: skip
"""By class: what detectors take for it."""


def opposite_question(question: str) -> str:
    """For "is the garage closed", return "is the garage open"."""
    words = question.lower().split()
    text = " ".join(words)
    if "not" in words:
        return " ".join(each for each in words if each != "not")
    if exists := _EXISTS.match(text):
        return f"{exists[1]} {'any' if exists[2] else 'no'} {text[exists.end() :]}"
    for at in reversed(range(2, len(words))):
        is_state = words[at] not in _ONLY_AT_THE_END or at == len(words) - 1
        if words[at] in _ANTONYMS and is_state and words[at - 1] not in ("a", "an", "the"):
            return " ".join([*words[:at], _ANTONYMS[words[at]], *words[at + 1 :]])
    links = (at for at, word in enumerate(words) if word in ("in", "on", "at", "by", "near"))
    at = next(links, len(words) - 1)
    return " ".join([*words[:at], "not", *words[at:]])


def opposite_description(shown: str) -> str:
    """For "a man with a hat", return "a man without a hat"; empty if there is none."""
    if details := list(_DETAIL.finditer(shown)):
        return f"{shown[: details[-1].start()]} without {shown[details[-1].end() :]}"
    if _RIDER.search(shown):
        return _RIDER.sub(" on foot", shown)
    return {"a woman": "a man", "a child": "an adult", "an adult": "a child"}.get(shown, "")
