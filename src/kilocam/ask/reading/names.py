"""Finds a person's name in a question. Nobody is identified, so such a question is about people."""

import re
from collections.abc import Collection
from dataclasses import replace

from kilocam.ask.grammar.remainder import apply_remainder
from kilocam.ask.plan import QuestionPlan
from kilocam.ask.question_language import TranslatedQuestion
from kilocam.ask.reading.known_words import is_known
from kilocam.ask.reading.word_lists import is_word
from kilocam.core.languages import ENGLISH
from kilocam.events.search import lexicon

_KIN = r"grand?(?:ma|pa|d?ad)|granny|gran|nana?|m[uo]m|dad|[Oo][mp]a|abuel[ao]|mamá|papá"
_NAME = re.compile(
    r"(?<![\w'-])(?:(?:Mr|Mrs|Ms|Dr|[Aa]unt(?:ie)?|[Uu]ncle)\.? |(?:la|el) (?=abuel))?"
    rf"(?P<name>(?:(?<=\s)|^(?=\w+,? (?:came|was|is|arrived|left|home)\b))[A-ZÀ-Þ][a-zß-ÿ]+|{_KIN})(?:'s(?= (?:most|last|first|visit|clip|arriv|trip)))?(?!'(?!s (?:at|in|on|not|home|here|back)\b)|[\w-])"
)
_BEFORE_NAME = re.compile(
    r"(?:^|\b(?:did|has|was|is|see|seen|saw|spot|when|whenever|if|once|as|of|for|find|me|show|time"
    r"|times|by|^and|with|about|not|moment|minute|second) )$"
)
_NOT_OF_PEOPLE = re.compile(
    r'"|\d[a-z]{3}|\b(?:sa(?:id|ys?|ying)|mention\w*|reads|plates?|signs?\b(?! of))'
)


def read_bare_word(plan: QuestionPlan, sentence: str) -> QuestionPlan:
    """No picture is asked for "a chloe": a subject without an article, or no word, is a name."""
    word = plan.text
    if not word.isalpha() or re.search(rf"\b(?:an?|the|any|my|our) {word}", sentence.lower()):
        return plan
    is_person = not word.endswith(("s", "ing")) and re.search(
        rf"{word} (?:gets|comes|arrives|is home|shows up)|\b(?:when|if|(?:clip|video|picture)s of) {word}",
        sentence.lower(),
    )
    is_person = is_person or re.search(rf"^(?:[Aa]nd|[Ww]hat about) {word.title()}", sentence)
    is_person = is_person or (
        sentence.startswith(f"{word.title()}, ") and not is_word(word, ENGLISH)
    )
    if is_person or (plan.from_us and not is_word(word, ENGLISH)):
        plan = replace(plan, is_name=True, labels=("person",) if is_person else ())
    return apply_remainder(plan, plan.remainder)


def find_person_name(
    typed: str, sentence: TranslatedQuestion, place_names: Collection[str]
) -> re.Match[str] | None:
    """The name in "when did Emma come?": a word with a capital that stands like a subject."""
    english, places = sentence.english.lower(), " ".join(place_names).lower()
    if _NOT_OF_PEOPLE.search(english) or typed.istitle():
        return None
    for found in _NAME.finditer(typed):
        name = found["name"].lower()
        before, _, after = english.partition(found[0].lower())
        following = after.split()[0].strip("?.,!") if after.strip() else ""
        if is_known(name) and name != "mum" or name in places or lexicon.kind_of(name):
            continue
        if re.fullmatch(_KIN, name):
            is_subject = not re.search(r"\b(?:my|our|an?|meine?|mi) $", typed[: found.start()])
        elif sentence.language == ENGLISH:
            is_alone = not any(map(lexicon.kind_of, re.findall("[a-z]+", english)))
            has_article = lexicon.LINKS.intersection(before.split()[-1:])
            is_subject = bool(_BEFORE_NAME.search(before) or (is_alone and not has_article))
        else:
            is_subject = name in sentence.unknown_words and (
                lexicon.LINKS - {"at", "of"}
            ).isdisjoint(before.split()[-1:])
        if is_subject and not (lexicon.kind_of(following) or lexicon.is_thing(following)):
            return found
    return None
