"""Takes "a woman holding a black bag" apart into its subject and its verbs."""

import re
from collections.abc import Sequence

from kilocam.events.search import lexicon
from kilocam.events.search.lexicon import ARTICLES, CONJUNCTIONS, LINKS, PREPOSITIONS, kind_of
from kilocam.events.search.named_cameras import CAMERA_MARK
from kilocam.events.search.query_parser import WORD
from kilocam.events.search.vocabulary import COLOURS, MOTION_WORDS

_VERBS = MOTION_WORDS.union(lexicon.VISIBLE_VERBS, lexicon.UNSEEN_VERBS, lexicon.LINGERING_VERBS)
_WORD = re.compile(rf"{WORD.pattern}|[,{CAMERA_MARK}]")
_ALSO_ADJECTIVES = ("baby", "cop", "courier", "staff", "customer", "guard", "contractor")


def split_words(text: str) -> list[str]:
    """Return the words, commas and marks of cameras in a text."""
    return [word.rstrip("'-") for word in _WORD.findall(text)]


def trim_links(words: Sequence[str]) -> list[str]:
    """Remove words such as "with a" from the end."""
    end = len(words)
    while end and words[end - 1] in LINKS:
        end -= 1
    return list(words[:end])


def is_verb(words: Sequence[str], at: int) -> bool:
    """Whether a word tells what somebody does; not in "the exit" or "an open door"."""
    word = words[at]
    if word == "wearing":
        return True
    if at == 0:
        has_object = len(words) > 1 and words[1] in (LINKS | lexicon.PARTICLES) - CONJUNCTIONS
        return word in _VERBS and has_object and not lexicon.is_thing(word)
    if words[at - 1] in ARTICLES | COLOURS | (PREPOSITIONS - {"to", "without"}) or (
        lexicon.is_thing(word) and not kind_of(words[at - 1])  # "fire or smoke"
    ):
        return False
    return word in _VERBS or (word.endswith("ing") and bool(kind_of(words[at - 1])))


def split_phrases(words: Sequence[str]) -> list[list[str]]:
    """Split before prepositions and verbs, and before an "and" that follows a noun."""
    phrases: list[list[str]] = []
    for at, word in enumerate(words):
        joins_colours = words[at - 1] in COLOURS and COLOURS.intersection(words[at + 1 : at + 2])
        is_next = word in CONJUNCTIONS and not joins_colours and words[at - 1] not in PREPOSITIONS
        if not phrases or word in PREPOSITIONS or is_next or is_verb(words, at):
            phrases.append([])
        phrases[-1].append(word)
    return phrases


def find_subjects(words: Sequence[str]) -> list[int]:
    """Return the positions of the nouns with a class that the words are about."""
    found: list[int] = []
    start = 0
    for phrase in split_phrases(words):
        if phrase[0] in PREPOSITIONS or is_verb(words, start):
            break
        if (head := _head(phrase)) is not None:
            found.append(start + head)
        start += len(phrase)
    return found


def _head(phrase: Sequence[str]) -> int | None:
    """A "truck driver" is a person, and a "bike rack" has no class."""
    at = next((n for n, word in enumerate(phrase) if kind_of(word)), None)
    if at is None:
        return None
    for word in phrase[at + 1 :]:
        is_person = kind_of(phrase[at]) == "person" and phrase[at] not in _ALSO_ADJECTIVES
        if lexicon.is_thing(word) and not is_person:
            return None
        if not kind_of(word) or (is_person and kind_of(word) != "person"):
            break
        at += 1
    return at
