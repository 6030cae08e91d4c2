"""Takes "a woman holding a black bag" apart: its subject, its verbs, and what a picture shows."""

import re
from collections.abc import Sequence

from kilocam.core.types.object_classes import UNKNOWN
from kilocam.events.search import lexicon
from kilocam.events.search.lexicon import (
    ARTICLES,
    CONJUNCTIONS,
    LINKS,
    PREPOSITIONS,
    kind_of,
    singular,
)
from kilocam.events.search.named_cameras import CAMERA_MARK, is_place
from kilocam.events.search.query_parser import WORD
from kilocam.events.search.vocabulary import COLOURS, MOTION_WORDS

_VERBS = MOTION_WORDS.union(lexicon.VISIBLE_VERBS, lexicon.UNSEEN_VERBS, lexicon.LINGERING_VERBS)
_WORD = re.compile(rf"{WORD.pattern}|[,{CAMERA_MARK}]")
_ALSO_ADJECTIVES = ("baby", "cop", "courier", "staff", "customer", "guard", "contractor")

_NOT_SHOWN = MOTION_WORDS.difference(lexicon.VISIBLE_VERBS).union(lexicon.LINGERING_VERBS)
_NOUNS_TOO = ("leaves", "open", "exit", "lock", "damage", "empty", "closed")
"""Without a subject before them, these are things or their states."""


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


def split_unseen(words: Sequence[str]) -> tuple[list[str], list[str], list[str]]:
    """Return the words for a picture, those for actions, and those for places without a camera."""
    seen, unseen, places = list[str](), list[str](), list[str]()
    link = ""
    for at, word in enumerate(words):
        is_action = word in lexicon.UNSEEN_VERBS and (
            is_verb(words, at) or (at == 0 and word not in _NOUNS_TOO)
        )
        is_state = word in ("open", "closed") and not (
            kind_of(words[at - 1]) == "person" or words[at - 1] == "to"
        )
        if is_action and not is_state:
            unseen += ["without", word] if seen[-1:] == ["without"] else [word]
            seen = trim_links(seen)
            link = "with" if word in lexicon.HANDLING_VERBS else "near"
        elif (
            (link and word in lexicon.PARTICLES)
            or word in lexicon.UNSEEN_QUALITIES
            or word.endswith("'s")
        ):
            unseen.append(word)
        elif link and word in PREPOSITIONS:
            link = word if link == "with" else link
        else:
            seen += [link, word] if link and seen else [word]
            link = ""
    shown: list[str] = []
    for phrase in split_phrases(seen):
        is_elsewhere = phrase[0] in PREPOSITIONS | lexicon.CONJUNCTIONS and is_place(phrase[-1])
        (places if is_elsewhere and phrase[0] not in ("with", "without") else shown).extend(phrase)
    if unseen and places[:1] == ["near"] and "near" not in words:
        del places[0]  # "entered the kitchen"
    unseen += [word for word in shown if singular(word) in lexicon.UNKNOWN_PEOPLE]
    return trim_links(shown), unseen, places


def describe(words: Sequence[str]) -> str:
    """Return "a worker without a helmet"; an empty text if classes and colours say it all."""
    words = trim_links(
        [w for at, w in enumerate(words) if w not in _NOT_SHOWN or words[at - 1] in ARTICLES]
    )
    subjects = find_subjects(words)
    is_plain = LINKS - {"without"} | COLOURS | (lexicon.SHADES if COLOURS & set(words) else set())
    if all(
        word in is_plain or (at in subjects and not _needs_picture(word))
        for at, word in enumerate(words)
    ):
        return ""
    plain = [
        _subject_noun(word)
        if at in subjects
        else lexicon.VISIBLE_VERBS.get(word, word)
        if is_verb(words, at)
        else word
        for at, word in enumerate(words)
    ]
    phrases = split_phrases(plain)
    text = " ".join(word for n, each in enumerate(phrases) for word in _indefinite(each, n == 0))
    return text.replace(" ,", ",")


def _needs_picture(noun: str) -> bool:
    one = singular(noun)
    return one in lexicon.VISIBLE_KINDS or one in lexicon.BODY_STYLES


def _subject_noun(word: str) -> str:
    one = singular(word)
    if one in ("kid", "staff"):
        return "child" if one == "kid" else "worker"
    if kind_of(word) == UNKNOWN:
        return "object"
    is_specific = _needs_picture(word) or one in ("man", "scooter")
    return one if is_specific else kind_of(word) or word


def _indefinite(phrase: list[str], is_first: bool) -> list[str]:
    """Write "with my packages" as "with a package"; "on the roof" stays."""
    lead, rest = ([], phrase) if is_first else (phrase[:1], phrase[1:])
    nouns = [word for word in rest if word not in ARTICLES]
    if not nouns or ARTICLES.intersection(rest[1:]):
        return phrase
    head = singular(nouns[-1])
    is_known = kind_of(head) or lexicon.is_thing(head)
    is_scenery = rest[0] == "the" and lead != ["with"] and head not in lexicon.GARMENTS
    if not is_first and (not is_known or is_scenery):
        return ["the" if word in ("my", "our") else word for word in phrase]
    if head in lexicon.BRANDS:
        nouns, head = [*nouns, "delivery"], "delivery"
    if head in lexicon.MASS_NOUNS or (head.endswith("s") and not head.endswith(("ss", "us"))):
        return [*lead, *nouns]
    is_vowel = nouns[0][0] in "aeiou" and not nouns[0].startswith(("uni", "ups", "us", "ut"))
    return [*lead, "an" if is_vowel or nouns[0] == "suv" else "a", *nouns[:-1], head]
