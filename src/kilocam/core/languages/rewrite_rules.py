"""Rules that put the translated words of a question into English order.

A rule is `pattern -> replacement`; `docs/how-to/languages.md` has the notation. A pattern becomes a
regular expression over one line, which has `source;english;kind ` for each word.
"""

import calendar
import re
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from itertools import accumulate

from kilocam.core.names import fold_name

LITERAL, NAME, UNKNOWN, UNREAD = "literal", "name", "unknown", "unread"
NUMBER, CLOCK, DAY, MARK, PLACE, ADDED = "number", "clock", "day", "mark", "place", "added"
BUILT_IN_KINDS = frozenset({LITERAL, NAME, UNKNOWN, UNREAD, NUMBER, CLOCK, DAY, MARK, PLACE, ADDED})
_PATTERN_PART = re.compile(r"!\[|[()\[\]|?*+^$]|\{\d,\d\}|[^\s()\[\]|?*+^${]+|\S")
_REPLACEMENT_PART = re.compile(r"\w*\[|\]|[^\s\[\]]+")
_OPERATORS = {"![": "(?!", "[": "(?:", "]": ")", **{each: each for each in "()|?*+^$"}}
_FIELD = "[^; ]*+"
_ESCAPES = str.maketrans(" ;", "_,")


@dataclass(frozen=True, slots=True, kw_only=True)
class QuestionWord:
    """A word of a question, or several that belong together."""

    english: str
    kind: str
    source: str = ""
    """Its entry in the dictionary, without accents."""
    typed: str = ""
    base: str = ""
    """The infinitive of a verb; the meaning of a camera's name."""
    parts: tuple[QuestionWord, ...] = ()

    def find(self, kind: str) -> list[str]:
        """Return what was typed for the words of a kind in it."""
        if self.kind == kind:
            return [self.typed]
        return [typed for part in self.parts for typed in part.find(kind)]


Words = Sequence[QuestionWord]


def join_english(words: Words) -> str:
    """Return the English of some words."""
    return " ".join(each.english for each in words if each.english)


def _merge(words: Words, kind: str) -> QuestionWord:
    return QuestionWord(
        english=join_english(words),
        kind=kind,
        parts=tuple(words),
        typed=" ".join(each.typed for each in words if each.typed),
        base=" ".join(filter(None, (each.base or each.english for each in words))),
    )


def _numbers(word: QuestionWord) -> list[int]:
    return [int(each) for each in re.findall(r"-?\d+", word.english.replace("- ", "-"))]


def _clock(word: QuestionWord) -> QuestionWord:
    """An hour, and minutes to add: `3 -30` is 2:30."""
    hour, *minutes = _numbers(word)
    shown, minute = divmod(60 * hour + sum(minutes), 60)
    shown = 12 if (hour, shown) == (1, 0) else shown % 24 if hour == 0 else shown
    width = 2 if word.english.startswith("0") else 1  # 08:00 is not in the evening
    return replace(word, english=f"{shown:0{width}}:{minute:02}", kind=CLOCK)


def _half_of_day(pm_hours: Sequence[int]) -> Callable[[QuestionWord], QuestionWord]:
    def add(word: QuestionWord) -> QuestionWord:
        hour, minute, *_ = (*_numbers(word), 0)
        half = "" if not 1 <= hour <= 12 else " pm" if hour in pm_hours else " am"
        return replace(word, english=f"{hour}:{minute:02}{half}", kind=CLOCK)

    return add


def _date(word: QuestionWord) -> QuestionWord:
    """Day, month, and perhaps the year."""
    day, month, *years = _numbers(word)
    parts = [day, calendar.month_name[month], *(y + 2000 if y < 100 else y for y in years)]
    return replace(word, english=" ".join(map(str, parts)).lower(), kind=DAY)


def _typed(word: QuestionWord) -> QuestionWord:
    return QuestionWord(english=word.typed, typed=word.typed, kind=LITERAL)


_FUNCTIONS: Mapping[str, Callable[[QuestionWord], QuestionWord]] = {
    "hour": _clock,
    "am": _half_of_day((12,)),
    "pm": _half_of_day(range(1, 13)),
    "night": _half_of_day(range(7, 12)),
    "date": _date,
    "base": lambda word: replace(word, english=word.base, kind=word.parts[0].kind),
    "typed": _typed,
    "quoted": lambda word: replace(_typed(word), english='"' + word.typed.replace('"', "") + '"'),
}


class RewriteRule:
    """One rule.

    Raises:
        ValueError: its text is wrong.
    """

    def __init__(self, text: str) -> None:
        self.text = text
        pattern, arrow, replacement = text.partition("->")
        self._replacement: list[str] = _REPLACEMENT_PART.findall(replacement)
        self.used_kinds = frozenset(re.findall(r"@(\w+)", pattern))
        self.made_kinds = frozenset(re.findall(r"(\w+)\[", replacement))
        body = "".join(map(_compile_part, _PATTERN_PART.findall(pattern)))
        try:
            self._pattern = re.compile(f"(?<![^ ])(?:{body})")
        except re.error as error:
            raise ValueError(f"rule {text!r}: {error.msg}") from None
        if not arrow or replacement.count("[") != replacement.count("]"):
            raise ValueError(f"rule {text!r}: write 'pattern -> replacement', and close each [")
        groups = {f"${number}" for number in range(self._pattern.groups + 1)}
        if wrong := [each for each in self._replacement if "$" in each and each not in groups]:
            raise ValueError(f"rule {text!r}: the pattern has no group {wrong[0]}")

    def apply(self, words: Words, line: str) -> Words:
        """Replace all matches in `words`, of which `line` is the text; without any, return them."""
        matches = [each for each in self._pattern.finditer(line) if each[0]]
        if not matches:
            return words
        starts = accumulate((len(each) + 1 for each in line.split(" ")), initial=0)
        index = {-1: 0} | {start: number for number, start in enumerate(starts)}
        result = list(words)
        for match in reversed(matches):
            spans = [slice(index[start], index[end]) for start, end in match.regs]
            result[spans[0]] = _build(iter(self._replacement), [words[span] for span in spans])
        return result


def apply_rules(rules: Sequence[RewriteRule], words: Words) -> Words:
    """Apply each rule once, in their order."""
    line = _encode(words)
    for rule in rules:
        if (changed := rule.apply(words, line)) is not words:
            words, line = changed, _encode(changed)
    return words


def _encode(words: Words) -> str:
    return "".join(
        f"{each.source.translate(_ESCAPES)};{each.english.translate(_ESCAPES)};{each.kind} "
        for each in words
    )


def _compile_part(part: str) -> str:
    if part in _OPERATORS or part.startswith("{"):
        return _OPERATORS.get(part, part)
    source = english = kind = _FIELD
    if numbers := re.fullmatch(r"(\d{1,4})-(\d{1,4})", part):
        choices = "|".join(map(str, range(int(numbers[1]), int(numbers[2]) + 1)))
        english, kind = f"0?(?:{choices})", NUMBER
    elif part.startswith("@"):
        kind = re.escape(part[1:])
    elif part.startswith("="):
        english = re.escape(part[1:])
    elif part == "_":
        return "(?:[^ ]++ )"
    else:
        source = re.escape("_".join(fold_name(each) or each for each in part.split("_")))
    return f"(?:{source};{english};{kind} )"


def _build(parts: Iterator[str], groups: Sequence[Words]) -> list[QuestionWord]:
    """Return the words of a replacement, up to its end or the next `]`."""
    words: list[QuestionWord] = []
    for part in parts:
        if part == "]":
            break
        if part.startswith("$"):
            words += groups[int(part[1:])]
        elif not part.endswith("["):
            words.append(QuestionWord(english=part, kind=ADDED))
        elif inner := _build(parts, groups):
            words.append(_call(part[:-1], inner))
    return words


def _call(name: str, words: Words) -> QuestionWord:
    merged = _merge(words, name)
    try:
        return _FUNCTIONS[name](merged) if name in _FUNCTIONS else merged
    except ValueError, IndexError:  # these words are no time or date after all
        return replace(merged, kind=UNREAD)
