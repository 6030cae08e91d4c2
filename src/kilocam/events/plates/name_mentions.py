"""Finds what a search says about faces: the name of a known person, or "strangers"."""

import re
from collections.abc import Iterator
from typing import NamedTuple

from kilocam.core.types.plates import PlateFilter
from kilocam.events.kinds.event_attributes import FACE_KNOWN, FACE_STRANGER
from kilocam.events.types import AttributeFilter
from kilocam.fleet.names.known_names import KnownNames, name_key

_MAX_WORDS = 6
_TOKEN = re.compile(r"[^\s,;:.!?()]+")
_PEOPLE = "(?:people|persons?|faces?)"
_FACES = {
    FACE_STRANGER: re.compile(
        rf"\b(?:strangers?|(?:unknown|unfamiliar) {_PEOPLE}|fremde[nr]?|desconocid[oa]s?)\b"
    ),
    FACE_KNOWN: re.compile(rf"\b(?:known|familiar) {_PEOPLE}\b"),
}


class FaceMention(NamedTuple):
    """The words that mean faces, the rest of the search, and what they find."""

    words: str
    rest: str
    attributes: AttributeFilter
    plates: PlateFilter | None = None


def find_face_mentions(text: str, known: KnownNames) -> Iterator[FaceMention]:
    """Those of a search in lower case, the longest name first. Quoted words mean text."""
    if not known.people.cameras or '"' in text:
        return
    for face, pattern in _FACES.items():
        if found := pattern.search(text):
            yield FaceMention(found[0], pattern.sub("person", text), AttributeFilter(faces=(face,)))
    tokens = list(_TOKEN.finditer(text))
    for length in range(_MAX_WORDS, 0, -1):
        for first, last in zip(tokens, tokens[length - 1 :], strict=False):
            words = text[first.start() : last.end()]
            if name_key(words) in known.people.by_name and (match := known.find(words)):
                rest = f"{text[: first.start()]} {text[last.end() :]}".strip()
                wanted = AttributeFilter(person_ids=match.person_ids)
                yield FaceMention(words, rest, wanted, match.plates)
