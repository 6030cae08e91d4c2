"""Turns English words of a translated question back into the language of the answer."""

from collections.abc import Iterator, Mapping, Sequence
from functools import cache
from itertools import filterfalse
from pathlib import Path

from kilocam.core.languages import ENGLISH, capitalise, current_language
from kilocam.core.languages.language_file import language_paths, load_language
from kilocam.events.search import lexicon

_MAX_PHRASE_WORDS = 3
_NOUN_KINDS = ("noun", "place")
_PARTICIPLES = lexicon.VISIBLE_VERBS | lexicon.UNSEEN_VERBS | lexicon.LINGERING_VERBS


def translate_phrase_back(phrase: str) -> str:
    """Like `translate_back`, for a few words that belong together."""
    return "".join(translate_back([phrase]))


def translate_back(words: Sequence[str]) -> list[str]:
    """Look words and phrases up in the language's dictionary; unknown ones are the user's own."""
    if current_language() == ENGLISH:
        return list(words)
    index = _index_meanings(language_paths()[current_language()])
    parts = (" ".join(_look_up(each.split(), index)) for each in _join_phrases(words, index))
    return list(dict.fromkeys(filter(None, parts)))


def _join_phrases(words: Sequence[str], index: Mapping[str, str]) -> Iterator[str]:
    while words:
        lengths = range(_MAX_PHRASE_WORDS, 1, -1)
        length = next((each for each in lengths if " ".join(words[:each]) in index), 1)
        yield " ".join(words[:length])
        words = words[length:]


def _look_up(words: Sequence[str], index: Mapping[str, str]) -> Iterator[str]:
    for phrase in _join_phrases(words, index):
        forms = phrase, lexicon.singular(phrase), _PARTICIPLES.get(phrase, phrase), f"{phrase}s"
        if phrase not in lexicon.ARTICLES:
            yield next((index[each] for each in forms if each in index), phrase)


@cache
def _index_meanings(path: Path) -> Mapping[str, str]:
    """A language's dictionary reversed: for each English meaning, the first word of its entry.

    Single words of meanings, and their participles, are keys too.
    """
    file = load_language(path)
    has_capitals = any(one.istitle() for one, _, _ in file.nouns.values())
    first, further, parts = dict[str, str](), dict[str, str](), dict[str, str]()
    tables = file.questions.words if file.questions else {}
    for kind in sorted(tables, key=lambda each: each not in _NOUN_KINDS):
        for english, phrases in tables[kind].items():
            word, meanings = " ".join(phrases.split(",")[0].split()), english.split("/")
            word = capitalise(word) if has_capitals and kind in _NOUN_KINDS else word
            first.setdefault(meanings[0], word)
            for meaning in meanings:
                further.setdefault(meaning, word)
                for part in filterfalse(str.isdigit, meaning.split()):
                    parts.setdefault(_PARTICIPLES.get(part, part), word)
    return parts | further | first
