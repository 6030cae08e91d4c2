"""Finds a person's name in a question. Nobody is identified, so such a question is about people."""

import re
from collections.abc import Collection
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

_RELATIVES = r"grand?(?:ma|pa|d?ad)|granny|gran|nana?|m[uo]m|dad"
_TITLE = r"(?:Mr|Mrs|Ms|Dr|[Aa]unt(?:ie)?|[Uu]ncle)\.? "
_CAPITAL = r"(?:(?<=\s)|^(?=\w+ (?:came|was|is|arrived|left|home|last seen)\b))[A-ZÀ-Þ][a-zß-ÿ]+"
_BEFORE_THINGS = lexicon.LINKS - {"of", "for", "by", "with", "and"}
_NOT_OF_PEOPLE = re.compile(r'"|\d[a-z]{3}')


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
    if plan.labels or not word.isalpha() or not (plan.is_name or has_doubtful_subject(plan)):
        return plan
    if re.search(rf"\b(?:an?|the|any|my|our) {word}", plain):
        return plan
    acts = rf"{word} (?:gets|comes|arrives|is home|shows up)|\b(?:when|if|\w+s of) {word}"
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
    is_bare = (_BEFORE_THINGS - {"at"}).isdisjoint(before)  # Spanish has "a" before a person
    return is_bare and word in sentence.unknown_words and not is_noun
