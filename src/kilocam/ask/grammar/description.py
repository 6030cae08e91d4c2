"""Writes what a picture must show, and sets aside what no single picture shows."""

from collections.abc import Sequence

from kilocam.ask.grammar.noun_phrases import find_subjects, is_verb, split_phrases, trim_links
from kilocam.core.types.object_classes import UNKNOWN
from kilocam.events.search import lexicon
from kilocam.events.search.lexicon import ARTICLES, LINKS, PREPOSITIONS, kind_of, singular
from kilocam.events.search.place_words import is_place
from kilocam.events.search.vocabulary import COLOURS, MOTION_WORDS

_NOT_SHOWN = MOTION_WORDS.difference(lexicon.VISIBLE_VERBS).union(lexicon.LINGERING_VERBS)
_NOUNS_TOO = ("leaves", "open", "exit", "lock", "damage", "empty", "closed")
"""Without a subject before them, these are things or their states."""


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
