"""Finds the names of people in a sentence: enrolled names, and words that look like a name."""

import re
from collections.abc import Collection, Sequence
from dataclasses import replace
from functools import cache
from itertools import pairwise

from kilocam.ask.grammar.remainder import apply_remainder
from kilocam.ask.plan import QuestionPlan
from kilocam.ask.question_language import TranslatedQuestion
from kilocam.ask.reading.unread_words import has_doubtful_subject
from kilocam.ask.reading.word_lists import is_known, is_word
from kilocam.core.languages import ENGLISH
from kilocam.core.languages.dictionary import load_dictionary
from kilocam.core.languages.language_file import language_paths
from kilocam.events.search import lexicon
from kilocam.events.search.vocabulary import STOP_WORDS, word_set
from kilocam.fleet.names.known_names import KnownPeople, name_key

_RELATIVES = r"grand?(?:ma|pa|d?ad)|granny|gran|nana?|m[uo]m|dad"
_TITLE = r"(?:Mr|Mrs|Ms|Dr|[Aa]unt(?:ie)?|[Uu]ncle)\.? "
_CAPITAL = r"(?:(?<=\s)|^(?=\w+ (?:came|was|is|arrived|left|home|last seen)\b))[A-ZÀ-Þ][a-zß-ÿ]+"
_BEFORE_THINGS = lexicon.LINKS - {"of", "for", "by", "with", "and"}
_OF_TEXTS = re.compile(r'"|\b(?:sa(?:id|ys?)|mention\w*|signs?(?! of)|plates?)\b')
_WORD = re.compile(r"(?<!')\b[^\W_]+")
_MAX_NAME_WORDS = 5
_OWNS = re.compile(r"'s (?!(?:at|in|on|not|home|here|back|most|last|first|visits?|arrival)\b)")
_OWNER = re.compile(
    rf"\b(?:(?:my|our|the|meine?|unsere?|der|die|mi|nuestr[oa]|el|la) |{_TITLE})+$", re.IGNORECASE
)
_JOINS = re.compile(r",? (?:(?:and|or|und|oder|[yeou]) )?")
_BEFORE_NAMES = word_set("did was has is if see seen kam war ist wenn vino llegó si")
_ALSO_WORDS = word_set("will max")
_NOT_OF_PEOPLE = re.compile(r'"|\d[a-z]{3}')


def find_enrolled_names(
    typed: str, sentence: TranslatedQuestion, people: KnownPeople, other_names: Collection[str]
) -> list[tuple[int, int]]:
    """Where a sentence names enrolled people, in any case; not within `other_names`."""
    if not people.names or _OF_TEXTS.search(sentence.english.lower()):
        return []
    hidden = [
        range(*found.span())
        for name in other_names
        if " " in name and name.lower() in typed.lower()
        for found in re.finditer(re.escape(name), typed, re.IGNORECASE)
    ]
    words = [e for e in _WORD.finditer(typed) if not any(e.start() in each for each in hidden)]
    spans: list[tuple[int, int]] = []
    for at, first in enumerate(words):
        for last in reversed(words[at : at + _MAX_NAME_WORDS]):
            start, end = first.start(), last.end()
            if (spans and start < spans[-1][1]) or _OWNS.match(typed, end):
                continue
            ids = people.by_name.get(key := name_key(typed[start:end]), ())
            is_start = any(f"{name_key(people.names[e])} ".startswith(f"{key} ") for e in ids)
            if ids and _is_meant(typed, start, end, sentence, is_start=is_start):
                spans.append((start, end))
    return spans


def _is_meant(
    typed: str, start: int, end: int, sentence: TranslatedQuestion, *, is_start: bool
) -> bool:
    """A name such as "May" or "White" also has a meaning, so it must stand where a name does."""
    name = typed[start:end].lower()
    path = language_paths().get(sentence.language)
    meaning = load_dictionary(path).meaning(name) if path else name
    words = meaning.split()
    is_word_too = words and all(is_known(e) or e in _ALSO_WORDS or not e[1:] for e in words)
    if not (is_word_too or name.isdigit()) or (is_start and re.fullmatch(_RELATIVES, meaning)):
        return True
    if not is_start or name.isdigit() or lexicon.class_of(meaning) or meaning in STOP_WORDS:
        return False
    following = "".join(typed[end:].lower().split()[:1])
    if following[:1].isdigit() or lexicon.kind_of(following) or lexicon.is_thing(following):
        return False
    before = "".join(typed[:start].lower().split()[-1:])
    has_capital = start > 0 and typed[start].isupper() and before not in _BEFORE_THINGS | {"since"}
    return has_capital or before in _BEFORE_NAMES or lexicon.is_visible_kind(meaning)


def replace_names(typed: str, spans: Sequence[tuple[int, int]], somebody: str) -> str | None:
    """Put one word in the place of "my mum" or "Anna or Ben"; None if names stand apart."""
    if not all(_JOINS.fullmatch(typed[one[1] : two[0]]) for one, two in pairwise(spans)):
        return None
    after = re.sub(r"^'s(?= (?:most|last|first|visit|clip|arriv|trip))", "", typed[spans[-1][1] :])
    return _OWNER.sub("", typed[: spans[0][0]]) + somebody + after


def find_person_name(
    typed: str, sentence: TranslatedQuestion, place_names: Collection[str]
) -> re.Match[str] | None:
    """The name in "when did Emma come?": a word with a capital, where no class is named."""
    english, places = sentence.english.lower(), " ".join(place_names).lower()
    words = re.findall("[a-z]+", english.replace("sign of", ""))
    if _NOT_OF_PEOPLE.search(english) or typed.istitle():
        return None
    for found in _name_pattern(sentence.language).finditer(typed):
        name = found["name"].lower().split()[-1]
        is_make = any(one == name and lexicon.is_thing(two) for one, two in pairwise(words))
        if is_make or any(lexicon.kind_of(each) for each in words if each not in (name, "text")):
            continue  # "Acme boxes", "a van with Acme on it"
        if found["relative"]:
            is_name = not _ends_with_owner(typed[: found.start()], sentence)
        else:
            before = english.partition(found[0].lower())[0].split()[-1:]
            is_name = not (is_known(name) or name in places) and _is_name(name, before, sentence)
        if is_name:
            return found
    return None


def read_bare_word(plan: QuestionPlan, sentence: str) -> QuestionPlan:
    """No picture is asked for "a chloe": a subject without an article, or no word, is a name."""
    word, plain = plan.text, sentence.lower()
    if (
        plan.is_recognised
        or plan.labels
        or not word.isalpha()
        or not (plan.is_name or has_doubtful_subject(plan))
        or re.search(rf"\b(?:an?|the|any|my|our) {word}", plain)
    ):
        return plan
    acts = rf"{word} (?:gets|comes|arrives|is home|shows up)|\b(?:when|if|\w+s of) {word}"
    acts += rf"|\b(?:did|has) {word} (?:come|get|arrive|leave|been|last)|\bwhen was {word}"
    is_person = plan.is_name or (not word.endswith(("s", "ing")) and re.search(acts, plain))
    if not is_person and (not (plan.from_us or plan.cameras) or is_word(word, ENGLISH)):
        return plan
    labels = ("person",) if is_person or sentence.startswith(word.title()) else ()
    return apply_remainder(replace(plan, is_name=True, labels=labels), plan.remainder)


@cache
def _name_pattern(language: str) -> re.Pattern[str]:
    path = language_paths().get(language)
    own = load_dictionary(path).relatives if path else ()
    relatives = "|".join([_RELATIVES, *map(re.escape, own)])
    return re.compile(
        rf"(?<![\w'-])(?:{_TITLE})?(?P<name>(?P<relative>(?i:{relatives}))|{_CAPITAL})"
        r"(?:'s(?= (?:most|last|first|visit|clip|arriv|trip)))?"  # "Anna's car" is no person
        r"(?!'(?!s (?:at|in|on|not|home|here|back)\b)|[\w-])"
    )


def _ends_with_owner(typed: str, sentence: TranslatedQuestion) -> bool:
    """In "my dad" and "a granny", the word is no name."""
    last = "".join(typed.lower().split()[-1:])
    english = next((each.english for each in sentence.words if each.typed == last), last)
    return english in ("my", "our", "a", "an")


def _is_name(word: str, before: Collection[str], sentence: TranslatedQuestion) -> bool:
    if sentence.language == ENGLISH:
        return _BEFORE_THINGS.isdisjoint(before)
    is_noun = sentence.language == "de" and is_word(word, "de")  # these have a capital, too
    is_noun &= {"did", "was", "is", "when"}.isdisjoint(before)  # a subject without an article
    is_bare = (_BEFORE_THINGS - {"at"}).isdisjoint(before)  # Spanish has "a" before a person
    return is_bare and word in sentence.unknown_words and not is_noun
