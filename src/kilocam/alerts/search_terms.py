"""The words and plates that a saved search looks for."""

import re

from kilocam.alerts.condition import ANY_PLATE
from kilocam.core.types.plates import looks_like_plate, near_keys, normalise_plate, plate_key
from kilocam.events.search.plate_mentions import names_plates
from kilocam.events.search.query_parser import SearchQuery, normalise_characters
from kilocam.events.search.vocabulary import COLOURS

_COLOUR = rf"\b(?:gray|{'|'.join(sorted(COLOURS))})\b"
_EITHER_COLOUR = rf"{_COLOUR}.* or .*{_COLOUR}"


def find_plate(query: SearchQuery) -> str:
    """Return the number plate that a search's words or single phrase spell; else an empty text."""
    text = " ".join(word for word in query.words if word not in COLOURS)
    if query.phrases:
        text = " ".join(query.phrases[0].runs) if len(query.phrases) == 1 else ""
    return normalise_plate(text) if looks_like_plate(text) else ""


def find_plate_keys(query: SearchQuery, condition: str) -> list[str]:
    """Return the lookup key of the plate that a search names, and of plates one character off."""
    if key := plate_key(find_plate(query)):
        return [key, *sorted(near_keys(key))]
    is_any = names_plates(condition) and not query.phrases and COLOURS.issuperset(query.words)
    return [ANY_PLATE] if is_any else []


def search_words(query: SearchQuery, text: str) -> str:
    """Return the words for full-text search: all of them, or alternatives for "red or blue"."""
    plain = normalise_characters(text).lower()
    either = " or ".join(query.words)
    are_colours = COLOURS.issuperset(query.words)  # "a red car or a blue one"
    if f" {either} " in f" {plain} " or (are_colours and re.search(_EITHER_COLOUR, plain)):
        return either
    return " ".join(query.words)
