"""The words and plates that a saved search looks for."""

import re

from kilocam.core.types.plates import looks_like_plate, near_keys, plate_key
from kilocam.events.errors import InvalidEventRequest
from kilocam.events.search.plate_mentions import names_plates
from kilocam.events.search.query_parser import (
    SearchQuery,
    normalise_characters,
)
from kilocam.events.search.vocabulary import COLOURS

_COLOUR = rf"\b(?:gray|{'|'.join(sorted(COLOURS))})\b"
_EITHER_COLOUR = rf"{_COLOUR}.* or .*{_COLOUR}"
_ANY_PLATE = "*"


def check_scope(query: SearchQuery) -> None:
    """Raise `InvalidEventRequest` if the query names a time, or nothing."""
    if query.from_us is not None:
        raise InvalidEventRequest(
            "a saved search watches at all times: leave the time out, save it, and give its hours "
            "to a notification rule"
        )
    if not query.filter_count and not query.words:
        raise InvalidEventRequest(
            "that would notify you of everything: name a class, a camera or a word"
        )


def find_plate_keys(query: SearchQuery, condition: str) -> list[str]:
    """Return the key of the plate that a search names, and the keys near it."""
    text = " ".join(word for word in query.words if word not in COLOURS)
    if len(query.phrases) == 1:
        text = "".join(query.phrases[0].runs)
    elif query.phrases:
        return []
    if not text:
        return [_ANY_PLATE] if names_plates(condition) else []
    key = plate_key(text)
    return [key, *sorted(near_keys(key))] if looks_like_plate(text) else []


def search_words(query: SearchQuery, text: str) -> str:
    """Return the words for full-text search: all of them, or alternatives for "red or blue"."""
    plain = normalise_characters(text).lower()
    either = " or ".join(query.words)
    are_colours = COLOURS.issuperset(query.words)  # "a red car or a blue one"
    if f" {either} " in f" {plain} " or (are_colours and re.search(_EITHER_COLOUR, plain)):
        return either
    return " ".join(query.words)
