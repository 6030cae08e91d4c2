"""Finds what a question may say about plates: a plate, a known name, a list, "unknown plates".

"IN AB 123" may be a plate, or the word "in" and a plate. So a question has several mentions, and
the caller takes the first one that finds an event.
"""

import re
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass

from kilocam.core.languages import translate
from kilocam.core.types.plates import (
    MAX_KEY_LENGTH,
    MIN_READ_LENGTH,
    KnownPlates,
    PlateFilter,
    looks_like_plate,
    name_words,
    plate_key,
)

_MAX_SPELLINGS = 4
_MAX_NAMES = 3
_MAX_GROUPS = 6
"""Maximum number of words in one plate or name."""
_MAX_GROUP_LETTERS = 5
_BEFORE_PLATE = r"(?:registration|reg|rego|tag|(?<=car )number)(?: number| no)?"
"""Matches words such as "registration", which mean a plate only where one follows."""
_PLATE = (
    r"(?:(?:(?:licen[cs]e|number|registration|reg) )?plates?(?: numbers?)?"
    rf"|{_BEFORE_PLATE}(?=:? (?:[a-z]{{1,3}}[ -]){{0,2}}[a-z]*\d))"
)
_VEHICLES = r"cars?|vehicles?|trucks?|vans?"
_ON_LIST = r"(?:that |which )?(?:is |are |was |were )?{}on (?:a|any|the|my|our) lists?"
_PLATE_WORDS = re.compile(rf"(?:\b(?:with|has|had) (?:(?:an?|the) )?)?\b{_PLATE}\b:?")
_LIST_WORDS = re.compile(r"(?:\b(?:on|in|from) (?:(?:the|my|our) )?)?\blists?\b:?")
_UNKNOWN = re.compile(
    rf"\b(?:unknown|unlisted|unfamiliar) (?={_PLATE}\b|(?:{_VEHICLES})\b)"
    rf"|\b{_ON_LIST.format('not ')}\b"
)
_KNOWN = re.compile(
    rf"\b(?:known|listed) (?={_PLATE}\b|(?:{_VEHICLES})\b)|\b{_ON_LIST.format('')}\b"
)
_QUOTED = re.compile(r'"([^"]*)"')
_TOKEN = re.compile(r"[^\W_]+(?:'s\b)?")
_GAP = re.compile(r"[ .:·•_/-]{1,3}")

IsFree = Callable[[str], bool]
"""Whether a word of the question has no other meaning, such as a class, a camera or a time."""


@dataclass(frozen=True, slots=True, kw_only=True)
class PlateMention:
    """One way to understand a question, and the question's text before and after it."""

    wanted: PlateFilter
    before: str
    after: str
    description: str
    """The mention in words, to complete "a vehicle with", such as "the plate AB 123"."""
    plate: str = ""
    """The plate as it was typed; empty for names and lists."""
    is_certain: bool = False
    """Whether the question can mean nothing but this."""

    def rest(self, instead: str = "") -> str:
        """The question without the mention and without the words "plate" and "list"."""
        before = re.sub(rf"\b{_BEFORE_PLATE}:? $", "plate ", self.before)
        text = _PLATE_WORDS.sub(" ", f"{before} {instead} {self.after}")
        return " ".join((text if self.plate else _LIST_WORDS.sub(" ", text)).split())


def names_plates(text: str) -> bool:
    """Whether a question in lower case has the word "plate"."""
    return bool(_PLATE_WORDS.search(_QUOTED.sub(" ", text)))


def names_lists(text: str) -> bool:
    """Whether a question in lower case asks for known or unknown plates."""
    unquoted = _QUOTED.sub(" ", text)
    return bool(_UNKNOWN.search(unquoted) or _KNOWN.search(unquoted))


def find_mentions(text: str, known: KnownPlates, is_free: IsFree) -> list[PlateMention]:
    """The mentions of a question in lower case, the most specific first."""
    if quoted := list(_QUOTED.finditer(text)):
        return [each for match in quoted[:_MAX_NAMES] for each in _of_quoted(text, match, known)]
    if match := _UNKNOWN.search(text):
        return [
            _mention(
                text,
                match.span(),
                PlateFilter(known=known),
                translate("a plate that is on no list"),
                is_certain=True,
            )
        ]
    if match := _KNOWN.search(text):
        wanted = PlateFilter.listed(known.entries, known)
        mentions = [
            _mention(text, match.span(), wanted, translate("a known plate"), is_certain=True)
        ]
    elif match := _PLATE_WORDS.search(text):
        mentions = [_mention(text, match.span(), PlateFilter(), translate("a plate"))]
    else:
        mentions = []
    tokens = list(_TOKEN.finditer(text))
    plates = sorted(_plates(text, tokens, is_free), key=lambda each: -len(each.plate))
    names = list(_names(text, tokens, known, is_free))
    return [*plates[:_MAX_SPELLINGS], *names[:_MAX_NAMES], *mentions]


def _mention(
    text: str,
    span: tuple[int, int],
    wanted: PlateFilter,
    description: str,
    *,
    plate: str = "",
    is_certain: bool = False,
) -> PlateMention:
    return PlateMention(
        wanted=wanted,
        before=text[: span[0]],
        after=text[span[1] :],
        description=description,
        plate=plate,
        is_certain=is_certain,
    )


def _of_plate(text: str, span: tuple[int, int], plate: str) -> PlateMention:
    description = translate("the plate {plate}", plate=plate.upper())
    return _mention(text, span, PlateFilter.of_plate(plate), description, plate=plate)


def _of_name(
    text: str, span: tuple[int, int], name: str, known: KnownPlates
) -> Iterator[PlateMention]:
    if entries := known.by_name.get(" ".join(name_words(name))):
        wanted, name = PlateFilter.listed(entries, known), name.removesuffix("'s")
        yield _mention(text, span, wanted, translate('a plate of "{name}"', name=name))


def _of_quoted(text: str, quoted: re.Match[str], known: KnownPlates) -> Iterator[PlateMention]:
    if _may_be_plate(quoted[1]):
        yield _of_plate(text, quoted.span(), quoted[1].strip())
    yield from _of_name(text, quoted.span(), quoted[1], known)


def _may_be_plate(text: str) -> bool:
    """Whether a text has the length of a plate and a digit, which may be typed as O or I."""
    key = plate_key(text)
    return MIN_READ_LENGTH <= len(key) <= MAX_KEY_LENGTH and not key.isalpha()


def _plates(text: str, tokens: Sequence[re.Match[str]], is_free: IsFree) -> Iterator[PlateMention]:
    """Runs of words that may be a plate, and leave no piece of it beside them."""

    def is_piece(at: int) -> bool:
        word = tokens[at][0] if 0 <= at < len(tokens) else ""
        return bool(word) and is_free(word) and (len(word) <= 3 or not word.isalpha())

    for first, start in enumerate(tokens):
        for last in range(first, min(first + _MAX_GROUPS, len(tokens))):
            end = tokens[last]
            if last > first and not _GAP.fullmatch(text[tokens[last - 1].end() : end.start()]):
                break
            words = [each[0] for each in tokens[first : last + 1]]
            typed = text[start.start() : end.end()]
            is_alone = not _PLATE_WORDS.sub("", text[: start.start()] + text[end.end() :]).strip()
            if (
                (looks_like_plate(typed) or (is_alone and _may_be_plate(typed)))
                and not any(
                    w.isalpha() and len(w) > _MAX_GROUP_LETTERS for w in words[last == first :]
                )
                and not _PLATE_WORDS.search(typed)
                and (is_alone or any(is_free(each) and not each.isalpha() for each in words))
                and not (is_piece(first - 1) or is_piece(last + 1))
            ):
                yield _of_plate(text, (start.start(), end.end()), typed)


def _names(
    text: str, tokens: Sequence[re.Match[str]], known: KnownPlates, is_free: IsFree
) -> Iterator[PlateMention]:
    """Known names, the longest first. One with another meaning needs the word "list" or "plate"."""
    is_explicit = bool(_LIST_WORDS.search(text, 1) or text.startswith("list") or names_plates(text))
    for length in range(_MAX_GROUPS, 0, -1) if known.entries else ():
        for first in range(len(tokens) - length + 1):
            words = tokens[first : first + length]
            span = words[0].start(), words[-1].end()
            if is_explicit or any(is_free(each[0]) for each in words):
                yield from _of_name(text, span, text[span[0] : span[1]], known)
