"""Corrects typing errors.

Typos are corrected against the words of the grammar, and the names of cameras and zones. A word of
the language stays as it is, so "bang" does not become "bag". So do names in capitals, and whatever
was said or written.
"""

import re
from collections import ChainMap
from collections.abc import Collection, Iterable, Sequence
from dataclasses import dataclass
from functools import cache, reduce
from itertools import pairwise
from operator import or_

from kilocam.ask.reading.word_lists import CORE_WORDS, KNOWN_WORDS, RARE, USUAL, is_known, is_word
from kilocam.core import group_values
from kilocam.core.languages import ENGLISH
from kilocam.core.languages.dictionary import QuestionDictionary, load_dictionary
from kilocam.core.languages.language_file import language_paths
from kilocam.core.names import fold_name
from kilocam.events.search.lexicon import TEXT_AND_AUDIO_CLASSES, class_of
from kilocam.events.search.query_parser import ABBREVIATIONS

_WORD = re.compile(r'"[^"]*"?|(?<![\w\'-])[^\W\d_]+(?![\w\'-])')
_MIN_LETTERS, _MAX_LETTERS = 3, 24
_TWO_ERRORS_LETTERS = 7
# The costs of errors, by how often people make them. Two cost more than any single one.
_SWAPPED, _OMITTED, _ADDED, _REPLACED = 6, 7, 8, 9
_CONFUSED = tuple(
    (re.compile(pattern, re.IGNORECASE), right)
    for pattern, right in (
        (
            r"\b(was|were|is|are) (?:their|ther|thier)(?= (?:an?|any\w*|some\w*|more)\b)",
            r"\1 there",
        ),
        (r"\b(this|last|past) weak\b", r"\1 week"),
        (r"\blast (?:knight|nigh|might)\b", "last night"),
        (r"\b(?:lat|las|lst|lash) (?=ni|week|hour)", "last "),
        (r"\bthis mourning\b", "this morning"),
        (r"\b(?:let me|lemme) (?:no|now|know)\b(?= (?:if|wh?en))", "let me know"),
        (r"\b(did|do|can|if|when) (?:you|u) here\b", r"\1 you hear"),
        (r"\b(can|could|did|do|if|when|have) (?:u|ya)\b", r"\1 you"),
        (r"\b(?:how|hw|ho|hoe|who) (?:many|may|man|meny|mny|any)\b(?<!how many)", "how many"),
        (r"^(?:witch|wich)\b", "which"),
        (r"^(?:shoe|sow|sho) (?=me\b)", "show "),
        (r"\bsliver (?=car|van|truck|suv)", "silver "),
        (r"\b(?-i:ben) (?=here|at|in|to|on)\b(?<!as ben )", "been "),
        (r"\b(?:form|fro) (?=yesterday|today|last|this|the|\w+day)", "from "),
        (r"\b(more|less|fewer|longer|busier) then\b", r"\1 than"),
        (r"\b(at|in|on|to) (?:th|te|he|da)\b", r"\1 the"),
        (r"\bb4\b", "before"),
        (r"\bhw\b", "how"),
        (r" com (?=by|to|in|home)", " come "),
        (r"(?<!you )\b(last|been|was|one|body) hear\b(?=\W*$| \w+day)", r"\1 here"),
        (r" ?@ ?", " at "),
        (r"(?<=[a-z]) \+ (?=[a-z])", " and "),
        (r"\b(some|any)(one|body)s (?=in|at|on)", r"\1\2 is "),
        (r"\bwhat'?d\b", "what did"),
        (r"\bover ?ni(?:te|ght)\b(?<!overnight)", "overnight"),
        (r"^ws\b", "was"),
        (r"^where (?=there (?:an?|any\w*)\b)", "were "),
        (r"^dd\b", "did"),
        (r"\b(cars?|trucks?|people|any\w+|some\w+) (?:cam|com|cum)\b", r"\1 came"),
    )
)
"""Errors that give another English word, and so show only beside their neighbours."""


@dataclass(frozen=True, slots=True)
class Correction:
    """A sentence as it would be in one language."""

    text: str
    fit: float
    """The number of its words that the language has; a corrected one counts half."""


def correct_typos(
    text: str, language: str, names: Collection[str], kept: Collection[str] = ()
) -> Correction:
    """Correct a sentence of a language; `names` are those of cameras, groups and zones.

    The words of `kept` are no typos, but none is corrected towards them: Hanna is not Anna.
    """
    own = {fold_name(word) for each in kept for word in re.findall(r"[^\W\d_]+", each)}
    name_parts = {tuple(re.findall(r"[^\W\d_]+", name.lower())) for name in names}
    speller = _Speller(language, {word for each in name_parts for word in (*each, "".join(each))})
    text = _correct_names(text, name_parts)
    has_case = not (text.isupper() or text.istitle())
    fit, is_topic = 0.0, False

    def correct(found: re.Match[str]) -> str:
        nonlocal fit, is_topic
        typed = found[0]
        is_capital = has_case and found.start() > 0 and typed[0].isupper()
        if typed[0] == '"' or (has_case and typed.isupper()):
            return typed
        if fold_name(typed) in own:
            fit += 1
            return typed
        right = speller.correct(typed.lower(), may_be_name=is_capital, is_topic=is_topic)
        fit += 0 if right is None else 1 if right == typed.lower() else 0.5
        is_topic |= speller.begins_topic(right or "")
        return typed if right in (None, typed.lower()) else str(right)

    corrected = _WORD.sub(correct, _correct_confused(text, language))
    return Correction(_correct_names(_correct_confused(corrected, language), name_parts), fit)


class _Speller:
    def __init__(self, language: str, name_words: set[str]) -> None:
        self._language, self._name_words = language, name_words
        path = language_paths().get(language)
        self._dictionary = load_dictionary(path) if path else None
        self._words = _spellings(self._dictionary)

    def correct(self, word: str, *, may_be_name: bool, is_topic: bool) -> str | None:
        """The word that is meant; None if it is no word of questions."""
        key, dictionary = fold_name(word), self._dictionary
        short_forms = dictionary.short_forms if dictionary else ABBREVIATIONS
        if word in short_forms and word not in self._name_words:
            return short_forms[word]
        if word in self._name_words or (dictionary.knows(word) if dictionary else is_known(word)):
            return word
        if not _MIN_LETTERS <= len(key) <= _MAX_LETTERS:
            return None
        right = (dictionary and dictionary.find_by_sound(key)) or self._nearest(key)
        if right is None or (dictionary and _is_other_ending(key, fold_name(right))):
            return None
        is_frame = right in self._name_words or self._meaning(right).endswith(
            ("day", "night", "ing")
        )
        if (is_topic or (may_be_name and len(key) < _TWO_ERRORS_LETTERS)) and not is_frame:
            return None
        is_core = not dictionary and self._is_core(right) and right[0] == word[0]
        return None if is_word(word, self._language, USUAL if is_core else RARE) else right

    def begins_topic(self, word: str) -> bool:
        """Whether the words after this one may be those of speech, a sign or a plate."""
        meaning = self._meaning(word)
        return class_of(meaning) in TEXT_AND_AUDIO_CLASSES and not meaning.startswith(
            ("hear", "so", "text", "noise")
        )

    def _meaning(self, word: str) -> str:
        return self._dictionary.meaning(word) if self._dictionary else word

    def _nearest(self, key: str) -> str | None:
        names = {fold_name(each): each for each in self._name_words}
        words, letters = ChainMap(names, self._words), _letter_bits(key)
        error_count = 2 if len(key) >= _TWO_ERRORS_LETTERS else 1
        candidates = {
            each
            for length in range(len(key) - error_count, len(key) + error_count + 1)
            for each, bits in _words_by_length(self._dictionary).get(length, ())
            if (bits ^ letters).bit_count() <= 2 * error_count  # an error changes up to two
        }
        found = sorted(
            (cost - 2 * self._is_core(words[each]), words[each])
            for each in candidates.union(names)
            if (cost := _typo_cost(key, each))
            and (cost <= _likely_cost(key) or self._is_core(words[each]))
        )
        if found and found[0][0] <= _REPLACED:
            return found[0][1]
        halves = ((key[:at], key[at:]) for at in range(2, len(key) - 1))
        joined = (" ".join(e) for e in halves if all(w in words and self._is_core(w) for w in e))
        return next(joined, found[0][1] if found else None)

    def _is_core(self, word: str) -> bool:
        return word in self._name_words or self._meaning(word) in CORE_WORDS


def _likely_cost(typed: str) -> int:
    """Beyond this, only a core word is meant: a short word is near many others."""
    return (
        _OMITTED
        if len(typed) <= _MIN_LETTERS
        else _REPLACED * (1 + (len(typed) > _TWO_ERRORS_LETTERS))
    )


def _is_other_ending(typed: str, right: str) -> bool:
    """The dictionaries lack most forms of verbs: "encontré" is no typo of "encontrar"."""
    is_slip = sorted(typed) == sorted(right) or typed == right[:-1] or typed[-1] == right[-1]
    return not is_slip and right.startswith(typed[:-3])


def _correct_confused(text: str, language: str) -> str:
    before, mark, quoted = text.partition('"')
    for pattern, right in _CONFUSED if language == ENGLISH else ():
        before = pattern.sub(right, before)
    return before + mark + quoted


def _correct_names(text: str, names: Collection[tuple[str, ...]]) -> str:
    """In a name of two words, one right word shows that the other is wrong: "loading doc"."""
    words = list(_WORD.finditer(text))
    for first, second in reversed(list(pairwise(words))):
        typed = first[0].lower(), second[0].lower()
        if typed not in names and text[first.end() : second.start()] == " ":
            meant = [name for name in names if len(name) == 2 and _is_misspelt(typed, name)]
            if len(meant) == 1:
                return text[: first.start()] + " ".join(meant[0]) + text[second.end() :]
    return text


def _is_misspelt(typed: Sequence[str], name: Iterable[str]) -> bool:
    wrong = [(one, other) for one, other in zip(typed, name, strict=True) if one != other]
    return len(wrong) == 1 and not is_known(wrong[0][0]) and 0 < _typo_cost(*wrong[0]) <= _REPLACED


def _typo_cost(typed: str, right: str) -> int:
    """What it takes to type one word for the other; 0 if that is too unlikely."""
    error_count = 2 if min(len(typed), len(right)) >= _TWO_ERRORS_LETTERS else 1
    if abs(len(typed) - len(right)) > error_count or len({*typed} ^ {*right}) > 2 * error_count:
        return 0
    cost = _edit_cost(typed, right, error_count)
    is_unlike = typed[0] != right[:1] and (cost > _REPLACED or (cost > _OMITTED and len(typed) < 5))
    return 0 if cost > error_count * _REPLACED or is_unlike else cost


def _edit_cost(typed: str, right: str, error_count: int) -> int:
    """The weighted Damerau-Levenshtein distance; very high if it needs over `error_count` edits."""
    while typed and typed[:1] == right[:1]:
        typed, right = typed[1:], right[1:]
    if typed == right or not error_count:
        return 0 if typed == right else 100
    ways = [(_OMITTED, 0, 1), (_ADDED, 1, 0), (_REPLACED, 1, 1)]
    ways += [(_SWAPPED, 2, 2)] if typed[:2] == right[1::-1] else []
    return min(cost + _edit_cost(typed[a:], right[b:], error_count - 1) for cost, a, b in ways)


def _letter_bits(word: str) -> int:
    """The set of a word's letters; different letters may share a bit."""
    return reduce(or_, (1 << ord(each) % 32 for each in word), 0)


@cache
def _spellings(dictionary: QuestionDictionary | None) -> dict[str, str]:
    if dictionary:
        return dict(dictionary.spellings)
    return {each: each for each in KNOWN_WORDS if each.isalpha()}


@cache
def _words_by_length(dictionary: QuestionDictionary | None) -> dict[int, list[tuple[str, int]]]:
    return group_values((len(each), (each, _letter_bits(each))) for each in _spellings(dictionary))
