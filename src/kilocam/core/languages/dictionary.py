"""Splits a question into words, and looks them up in the dictionary of a language."""

import difflib
import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import cache, cached_property
from pathlib import Path

from kilocam.core.languages.language_file import QuestionTables, load_language, report_broken_file
from kilocam.core.languages.rewrite_rules import (
    BUILT_IN_KINDS,
    CLOCK,
    DAY,
    LITERAL,
    MARK,
    NAME,
    NUMBER,
    PLACE,
    UNKNOWN,
    UNREAD,
    QuestionWord,
    RewriteRule,
    Words,
    join_english,
)
from kilocam.core.names import fold_name, spell_out_umlauts

_LETTER = r"[^\W\d_]"
_TOKEN = re.compile(
    rf'(?P<{LITERAL}>"[^"]+"|\b[0-9a-f]{{8}}-[0-9a-f-]{{27}}\b'
    r"|\b[A-Z]{1,3}(?:[- ][A-Z]{1,2}[- ]?\d{1,4}|[- ]\d{3,4})[A-Z]?\b(?![:.]\d)"
    r"|\b\d{4}[- ][A-Z]{3}\b)"
    rf"|(?P<{DAY}>\d{{4}}-\d\d-\d\d\b)|(?P<{CLOCK}>\d\d?(?::\d\d){{1,2}})"
    rf"|(?P<{NUMBER}>\d+\b|\d\d?(?={_LETTER}+\b))"
    rf"|(?P<{UNKNOWN}>[^\W_]+(?:'{_LETTER}+)?)|(?P<{MARK}>[,.;:/&<>]|(?<!{_LETTER})-)"
)
"""Quoted text, ids of events and plates in capitals are literal."""
_MAX_PHRASE_WORDS = 7
_MIN_PART_LETTERS = 3
_MIN_CORRECTED_LETTERS = 5
_MAX_WORD_LETTERS = 40
_MIN_SIMILARITY = 0.85
_NAMING_KINDS = frozenset({PLACE, "noun"})
"""A camera may be called like these. One called "night" must not change other questions."""


@dataclass(frozen=True, slots=True)
class _Entry:
    source: str
    kind: str
    meanings: tuple[str, ...]

    def word(self, typed: str, places: Mapping[str, str]) -> QuestionWord:
        english, base = self.meanings[0], self.meanings[-1]
        if self.kind == PLACE:
            named = (places.get(fold_name(each)) for each in self.meanings)
            english, base = next(filter(None, named), english), english
        return QuestionWord(
            english=english, base=base, kind=self.kind, source=self.source, typed=typed
        )


def split_words(text: str) -> list[QuestionWord]:
    """Return the words, numbers and marks of a text; all words are still `UNKNOWN`."""
    return [
        QuestionWord(
            english=each[0].lower(),
            typed=each[0].lower(),
            kind=each.lastgroup or UNKNOWN,
            source="" if each.lastgroup == LITERAL else fold_name(each[0]) or each[0],
        )
        for each in _TOKEN.finditer(text.lower() if text.isupper() else text)
    ]


def find_name(words: Words, names: Mapping[str, str]) -> tuple[int, str]:
    """Return the number of words of the longest name with which `words` begin, and the name."""
    for length in range(min(len(words), _MAX_PHRASE_WORDS), 0, -1) if names else ():
        part = words[:length]
        if MARK in (part[0].kind, part[-1].kind) or any('"' in each.typed for each in part):
            continue
        key = fold_name(" ".join(each.typed for each in part))
        if key in names and not key.isdigit():
            return length, names[key]
    return 0, ""


class QuestionDictionary:
    """The words and rules of one language.

    Raises:
        ValueError: a word has two entries, or a rule is wrong.
    """

    def __init__(self, tables: QuestionTables) -> None:
        self._tables = tables
        self._entries = _index_entries(tables)
        self._corrected = [
            key for key, entry in self._entries.items() if entry.kind in tables.corrected_kinds
        ]
        meanings = " ".join(each for table in tables.words.values() for each in table)
        self.english_words = frozenset(re.findall("[a-z]+", meanings))
        self.also_english = frozenset(tables.also_english.split())
        self.short_forms = tables.short_forms
        self.relatives = tables.relatives
        patterns = " ".join(each.partition("->")[0] for each in tables.rules)
        self._rule_words = frozenset(re.findall(rf"(?<![=@\w]){_LETTER}+", patterns))
        self._rules: list[RewriteRule] | None = None

    @cached_property
    def spellings(self) -> Mapping[str, str]:
        """Each single word, also of phrases, by its folded form."""
        listed = " ".join(e for table in self._tables.words.values() for e in table.values())
        inflected = {key: key for key in self._entries if key.isalpha()}
        return inflected | {fold_name(e): e for e in re.findall(f"{_LETTER}+", listed.lower())}

    def find_by_sound(self, word: str) -> str | None:
        """The word that sounds like a folded one."""
        return self._by_sound.get(self._sound(word))

    @cached_property
    def _by_sound(self) -> Mapping[str, str]:
        return {self._sound(key): word for key, word in self.spellings.items()}

    def _sound(self, word: str) -> str:
        for old, _, new in (each.partition(">") for each in self._tables.same_sounds):
            word = word.replace(old, new)
        return word

    def knows(self, word: str) -> bool:
        """Whether it has a word, alone or as a compound."""
        is_listed = fold_name(word) in self.spellings or word in self._rule_words
        return is_listed or bool(self.meaning(word))

    def meaning(self, word: str) -> str:
        """The English of a word; empty if it has none."""
        return join_english([e for e in self.look_up(split_words(word), {}) if e.kind != UNKNOWN])

    def compile_rules(self) -> Sequence[RewriteRule]:
        """Return the rules. English questions do not need them, so they are compiled late."""
        if self._rules is None:
            rules = [RewriteRule(each) for each in self._tables.rules]
            kinds = BUILT_IN_KINDS.union(self._tables.words, *(each.made_kinds for each in rules))
            for rule in rules:
                if wrong := rule.used_kinds - kinds:
                    raise ValueError(f"rule {rule.text!r}: no word is of the kind {min(wrong)!r}")
            self._rules = rules
        return self._rules

    def look_up(self, words: Words, names: Mapping[str, str]) -> list[QuestionWord]:
        """Translate word by word; the longest phrase or name counts.

        Args:
            words: from `split_words`.
            names: cameras, groups and zones by their folded spellings.
        """
        places = self._meanings_of(names) | dict(names)
        found: list[QuestionWord] = []
        while words:
            length, entry = self._find_phrase(words)
            name_length, name = find_name(words, names)
            typed = " ".join(each.typed for each in words[: max(length, name_length)])
            after_camera = bool(found) and found[-1].english == "camera"
            may_name = entry is not None and (entry.kind in _NAMING_KINDS or after_camera)
            if name_length > length or (name_length == length and may_name):
                base = entry.meanings[0] if entry and name_length == length else ""
                found.append(QuestionWord(english=name, base=base, typed=typed, kind=NAME))
            elif entry:
                found.append(entry.word(typed, places))
            else:
                found += self._split_compound(words[0], places)
            words = words[max(length, name_length, 1) :]
        return found

    def guess(self, word: QuestionWord) -> QuestionWord:
        """Recognise a mistyped or unknown time, which must not become a part of a description."""
        key = word.source
        if word.kind != UNKNOWN or not _MIN_CORRECTED_LETTERS <= len(key) <= _MAX_WORD_LETTERS:
            return word
        alike = [e for e in self._corrected if e[0] == key[0] and abs(len(e) - len(key)) <= 1]
        swapped = [each for each in alike if sorted(each) == sorted(key)]
        if close := swapped or difflib.get_close_matches(key, alike, 1, _MIN_SIMILARITY):
            return self._entries[close[0]].word(word.typed, {})
        return replace(word, kind=UNREAD) if key.endswith(self._tables.unread_endings) else word

    def _meanings_of(self, names: Mapping[str, str]) -> dict[str, str]:
        """Return names by their English, so that a synonym finds the camera, too."""
        entries = ((self._entries.get(_fold_phrase(name)), name) for name in names.values())
        return {fold_name(entry.meanings[0]): name for entry, name in entries if entry}

    def _find_phrase(self, words: Words) -> tuple[int, _Entry | None]:
        sources = [each.source for each in words[:_MAX_PHRASE_WORDS]]
        for length in range(len(sources), 0, -1):
            if entry := self._entries.get(" ".join(sources[:length])):
                return length, entry
        return 0, None

    def _split_compound(self, word: QuestionWord, places: Mapping[str, str]) -> Words:
        key, kinds = word.source, self._tables.compound_kinds
        if word.kind != UNKNOWN or len(key) > _MAX_WORD_LETTERS:
            return [word]
        for cut in range(_MIN_PART_LETTERS, len(key) - _MIN_PART_LETTERS + 1):
            last = self._entries.get(key[cut:])
            for joint in self._tables.joints:
                first = last and self._entries.get(key[:cut].removesuffix(joint))
                if first and last and first.kind in kinds and last.kind in kinds:
                    return [first.word(word.typed, places), last.word("", places)]
        return [word]


@cache
def load_dictionary(path: Path) -> QuestionDictionary:
    """Read the dictionary of a file once.

    Raises:
        ConfigError: the file is broken.
    """
    with report_broken_file(path):
        return QuestionDictionary(load_language(path).questions or QuestionTables())


def _fold_phrase(text: str) -> str:
    return " ".join(fold_name(each) or each for each in text.replace("-", " ").split())


def _index_entries(tables: QuestionTables) -> dict[str, _Entry]:
    """Return the entries by all their spellings; a listed word hides an inflected one."""
    listed: dict[str, _Entry] = {}
    derived: dict[str, _Entry] = {}
    for kind, table in tables.words.items():
        for english, phrases in table.items():
            for phrase in filter(str.strip, phrases.lower().split(",")):
                entry = _Entry(_fold_phrase(phrase), kind, tuple(english.split("/")))
                if listed.setdefault(entry.source, entry) != entry:
                    raise ValueError(f"questions.words has {phrase.strip()!r} twice")
                for spelling in (entry.source, _fold_phrase(spell_out_umlauts(phrase))):
                    for form in _inflect(spelling, tables.endings.get(kind, ())):
                        derived.setdefault(form, entry)
    return derived | listed


def _inflect(word: str, endings: Sequence[str]) -> Iterator[str]:
    yield word
    for ending in endings:
        old, _, new = ending.rpartition(">")
        if word.endswith(old):
            yield word.removesuffix(old) + new
