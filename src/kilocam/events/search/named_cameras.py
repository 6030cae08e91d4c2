"""Finds the cameras that a question names by id, name or group.

Capitals, accents, spaces and dashes do not matter. A name can have another meaning, as "People",
"Night" and "Till" have. It then counts only where it stands for a place, so that no name changes
other questions.
"""

import re
from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from enum import IntEnum

from kilocam.core.names import NamedCamera, fold_name, name_spellings
from kilocam.events.errors import InvalidEventRequest
from kilocam.events.search.time_parser import TIME_START, parse_time_expression

CAMERA_MARK = "~"
"""Stands for a camera or a group in the rest of the question."""
_TOKEN = re.compile(r"[^\W_]+|&")
_QUOTED_PLACE = re.compile(r'\b(at|cam|camera|group) (?:the )?"([^"]+)"')
_NUMBERED = re.compile(r"\b(?:camera|cam)[ _-]?0*(\d{1,9})\b(?![_-]\w)")
_POSSESSIVE = re.compile(rf"{CAMERA_MARK}'s\b")
_WORD_GOES_ON = re.compile(r"[_-][^\W_]")
_UNIT = re.compile(
    r"[:.]\d| ?(?:[ap]\.?m\b|o'?clock|(?:second|minute|min|hour|day|week|month)s?\b)"
)
"""After these, a number belongs to the time: "at gate 2 days ago" is not about `gate-2`."""
_NO_PLACE = re.compile(r"\b(?:an?|(?:said|says?|mention(?:ed|s)?|reads)(?: the)?) $")
_CAMERA_BEFORE = re.compile(r"\bcam(?:era)? '?$")
_CAMERA_AFTER = re.compile(r"'? cam(?:era)?\b")
_GROUP_BEFORE = re.compile(r"\bgroup '?$")
_GROUP_AFTER = re.compile(r"'? (?:group|cam(?:era)?s)\b")
_GROUP_WORD = re.compile(rf"\bgroup (?={CAMERA_MARK})|(?<={CAMERA_MARK}) group\b")
_AT = re.compile(r"(?<!\blook )(?<!\blooking )\bat (?:the )?$")
_NEAR = re.compile(
    r"\b(?:(?:in|on|by|from|to|into|inside|outside|of|is|was) the|(?:near|behind)(?: the)?) $"
    rf"|{CAMERA_MARK},? (?:(?:and|or) )(?:the )?$"
)
_PLACE_WORDS = frozenset({
    "till", "drive", "parking", "back", "left", "right", "top", "stand", "stop", "run", "walk",
    "view", "work", "end",
})  # fmt: skip
"""Words with a meaning in questions that are also names of places: "on the drive"."""
_MOVES = re.compile(
    rf"{CAMERA_MARK} (?:by|past|into|up|away|through)\b"
    rf"|\b(?:c[ao]mes?|coming|go|goes|went|gone|get|got) {CAMERA_MARK}"
)
"""Matches a camera's name where it is really a word of movement: "drive by", "come back"."""
ANY_TIME_US = 1_700_000_000_000_000


class _Kind(IntEnum):
    """What a name in a question refers to. Of two that are spelt alike, the lower number wins."""

    NAME = 0
    ID = 1
    GROUP = 2


@dataclass(frozen=True, slots=True)
class _Name:
    kind: _Kind
    text: str
    camera: str


@dataclass(frozen=True, slots=True, kw_only=True)
class NamedPlaces:
    """The cameras of a question."""

    text: str
    """The question, with each camera's or group's name replaced by `CAMERA_MARK`."""
    cameras: tuple[str, ...] = ()
    """The ids of the named cameras, and of the cameras in the named groups."""
    groups: tuple[str, ...] = ()
    words: frozenset[str] = frozenset()
    """The words of the names."""


def as_named(cameras: Iterable[str | NamedCamera]) -> list[NamedCamera]:
    """Turn plain camera ids into `NamedCamera`s, and leave the others as they are."""
    return [NamedCamera(id=each) if isinstance(each, str) else each for each in cameras]


def unquote_names(text: str, cameras: Sequence[NamedCamera]) -> str:
    """Remove the quotation marks of `at "Cash desk"`, which would ask for the words of a sign."""

    def unquote(found: re.Match[str]) -> str:
        key = fold_name(found[2])
        if any(key in name_spellings(each.name) for each in cameras):
            return f"{'at ' if found[1] == 'at' else ''}camera {found[2]}"
        is_group = any(key in name_spellings(group) for each in cameras for group in each.groups)
        return f"{'at ' if found[1] == 'at' else ''}group {found[2]}" if is_group else found[0]

    return _QUOTED_PLACE.sub(unquote, text)


def find_cameras(
    text: str, cameras: Sequence[NamedCamera], is_ambiguous: Callable[[str], bool]
) -> NamedPlaces:
    """Find the cameras in a question; of names that begin alike, the longest one counts.

    Args:
        text: the question in lower case, without phrases in quotation marks.
        cameras: the cameras that the caller may see.
        is_ambiguous: whether some words have another meaning in a question.
    """
    rest = re.sub(r"\bin front of\b", "at", text)
    if not cameras:  # a question that is read again keeps its marks
        return NamedPlaces(text=rest)
    rest = rest.replace(CAMERA_MARK, " ")
    table = _names_in(rest, cameras)
    done, found = "", list[_Name]()
    while table and (token := _TOKEN.search(rest)):
        done, rest = done + rest[: token.start()], rest[token.start() :]
        length, names = _longest_name(done, rest, table, is_ambiguous)
        done += CAMERA_MARK if names else token[0]
        rest = rest[length or len(token[0]) :]
        found += names
    marked, numbered = _find_numbered(done + rest, cameras)
    found += numbered
    return NamedPlaces(
        text=_GROUP_WORD.sub("", _POSSESSIVE.sub(CAMERA_MARK, marked)),
        cameras=_ids(found),
        groups=tuple(dict.fromkeys(each.text for each in found if each.kind is _Kind.GROUP)),
        words=frozenset(_TOKEN.findall(" ".join(each.text for each in found).lower())),
    )


def _ids(names: Sequence[_Name]) -> tuple[str, ...]:
    return tuple(sorted({each.camera for each in names}, key=lambda id_: (-len(id_), id_)))


def _names_in(text: str, cameras: Sequence[NamedCamera]) -> Mapping[str, list[_Name]]:
    """Return the names whose letters are in the text, by their folded spelling."""
    folded = fold_name(text)
    table: dict[str, list[_Name]] = defaultdict(list)
    for camera in cameras:
        groups = ((_Kind.GROUP, group) for group in camera.groups)
        for kind, name in ((_Kind.NAME, camera.name), (_Kind.ID, camera.id), *groups):
            for spelling in name_spellings(name):
                if spelling in folded:
                    table[spelling].append(_Name(kind, name, camera.id))
    return table


def _longest_name(
    before: str, text: str, table: Mapping[str, list[_Name]], is_ambiguous: Callable[[str], bool]
) -> tuple[int, list[_Name]]:
    """Return the length of the name with which `text` begins, and what it names."""
    if _WORD_GOES_ON.match(before[-1:] + before[-2:-1]) or re.search(r"\w'$", before):
        return 0, []
    for end in reversed(list(_word_ends(text, max(map(len, table))))):
        typed, after = text[:end], text[end:]
        names = table.get(fold_name(typed))
        if not names or _WORD_GOES_ON.match(after) or (typed[-1].isdigit() and _UNIT.match(after)):
            continue
        wants_group = bool(_GROUP_BEFORE.search(before) or _GROUP_AFTER.match(after))
        meant = _choose(names, typed, wants_group=wants_group)
        is_certain = (wants_group and meant[0].kind is _Kind.GROUP) or (
            typed == meant[0].camera and not typed.isalnum()  # an id such as `bus-stop`
        )
        if is_certain or _is_place(before, typed, after, is_ambiguous):
            return end, meant
    return 0, []


def _word_ends(text: str, max_letters: int) -> Iterator[int]:
    letters = 0
    for token in _TOKEN.finditer(text):
        if letters >= max_letters:
            return
        letters += len(fold_name(token[0]))
        yield token.end()


def _choose(names: Sequence[_Name], typed: str, *, wants_group: bool) -> list[_Name]:
    """Return the best of several camera and group names that are spelt alike.

    A group wins if `wants_group` is set, and loses otherwise. Then the exact spelling wins.
    """

    def rank(name: _Name) -> tuple[bool, bool, _Kind]:
        return (name.kind is _Kind.GROUP) != wants_group, name.text.lower() != typed, name.kind

    best = min(map(rank, names))
    return [each for each in names if rank(each) == best]


def _is_place(before: str, typed: str, after: str, is_ambiguous: Callable[[str], bool]) -> bool:
    """Whether a name means its camera between these words."""
    if _CAMERA_BEFORE.search(before) or _CAMERA_AFTER.match(after):
        return True
    if _NO_PLACE.search(before):
        return False
    words = _TOKEN.findall(typed)
    has_other_meaning = (
        (len(words) == 1 and _is_part_of_time(before, typed, after))
        or (typed.isdigit() and len(typed) <= 2)
        or (typed == "till" and bool(TIME_START.match(after.lstrip())))
        or (typed in _PLACE_WORDS and bool(_MOVES.search(f"{before}{CAMERA_MARK}{after}")))
        or is_ambiguous(" ".join(words))
    )
    if not has_other_meaning:
        return True
    if at := _AT.search(before):
        return not _is_time(f"{at[0]}{typed}")
    return bool(_PLACE_WORDS.intersection(words) and _NEAR.search(before))


def _is_part_of_time(before: str, word: str, after: str) -> bool:
    """Whether the time of a question needs the word, as "in the last hour" needs "hour"."""

    def span(middle: str) -> tuple[int | None, int | None] | None:
        try:
            return parse_time_expression(f"{before}{middle}{after}", ANY_TIME_US)[1:]
        except InvalidEventRequest:
            return None

    return span(word) not in (None, (None, None), span(CAMERA_MARK))


def _is_time(text: str) -> bool:
    """Whether all of a text such as "at night" is a time."""
    try:
        return not parse_time_expression(text, ANY_TIME_US)[0].strip()
    except InvalidEventRequest:
        return False


def _find_numbered(text: str, cameras: Sequence[NamedCamera]) -> tuple[str, list[_Name]]:
    """Find "camera 12" if it can mean only one camera, such as `cam-012`."""
    found = []

    def mark(numbered: re.Match[str]) -> str:
        pattern = re.compile(rf"(?:camera|cam)?[-_ ]?0*{numbered[1]}", re.IGNORECASE)
        fitting = [e.id for e in cameras if pattern.fullmatch(e.id) or pattern.fullmatch(e.name)]
        if len(fitting) != 1:
            return numbered[0]
        found.append(_Name(_Kind.ID, fitting[0], fitting[0]))
        return CAMERA_MARK

    return _NUMBERED.sub(mark, text), found
