"""Finds a person's name in a question. Nobody is identified, so such a question is about people."""

import re
from collections.abc import Collection

from kilocam.ask.question_language import TranslatedQuestion
from kilocam.ask.reading.known_words import is_known
from kilocam.core.languages import ENGLISH
from kilocam.events.search import lexicon

_KIN = r"grand?(?:ma|pa|d?ad)|granny|gran|nana?|m[uo]m|dad"
_NAME = re.compile(
    r"(?<![\w'-])(?:(?:Mr|Mrs|Ms|Dr|[Aa]unt(?:ie)?|[Uu]ncle)\.? )?"
    rf"(?P<name>(?<=\s)[A-ZÀ-Þ][a-zß-ÿ]+|{_KIN})(?![\w'-])"
)
_BEFORE_NAME = re.compile(
    r"(?:^|\b(?:did|has|was|is|see|seen|saw|spot|when|whenever|if|once|as|of|for|find|me|show|time"
    r"|not|moment|minute|second) )$"
)
_NOT_OF_PEOPLE = re.compile(
    r'"|\d[a-z]{3}|\b(?:sa(?:id|ys?|ying)|mention\w*|reads|plates?|signs?\b(?! of))'
)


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
        if sentence.language == ENGLISH:
            is_subject = bool(_BEFORE_NAME.search(before))
        else:
            is_subject = name in sentence.unknown_words and lexicon.LINKS.isdisjoint(
                before.split()[-1:]
            )
        if is_subject and not (lexicon.kind_of(following) or lexicon.is_thing(following)):
            return found
    return None
