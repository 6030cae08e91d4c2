"""Finds the cameras that a question names: by id, name or group, or by a word for their place.

Capitals, accents, spaces and dashes do not matter. A name can have another meaning, as "People",
"Night" and "Till" have. It then counts only where it stands for a place, so that no name changes
other questions. "On the porch" finds `front-door`.
"""

import re
from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from enum import IntEnum
from functools import lru_cache

from kilocam.core.names import NamedCamera, fold_name, name_spellings
from kilocam.events.errors import InvalidEventRequest
from kilocam.events.search.lexicon import is_thing, kind_of
from kilocam.events.search.time_parser import TIME_START, parse_time_expression
from kilocam.events.search.vocabulary import word_set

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
_SYNONYMS = (
    "door porch doorstep doorway entrance entry entryway stoop doorbell doormat",
    "yard garden lawn", "driveway drive", "dock bay ramp docks", "parking carpark lot",
    "street road", "sidewalk pavement", "patio terrace deck", "hall hallway corridor",
    "lobby reception foyer", "till checkout register counter", "shop store",
    "warehouse stockroom storeroom storage", "basement cellar", "stairs staircase stairwell",
    "lift elevator", "garage carport", "kitchen", "office", "bedroom", "room", "shed", "gate",
    "alley", "attic", "barn", "aisle", "back rear", "front main", "bathroom toilet restroom",
    "lounge", "nursery", "conservatory", "greenhouse", "workshop", "canteen cafeteria", "balcony",
    "gym", "pantry", "loft", "upstairs", "downstairs", "laundry", "showroom",
)  # fmt: skip
_MEANING = {word: group.split()[0] for group in _SYNONYMS for word in group.split()}
_SIDES = word_set("front back side north south east west upper lower")
_COMPOUNDS = {
    "backyard": "back yard", "frontyard": "front yard", "frontdoor": "front door",
    "backdoor": "back door", "car park": "parking", "cash desk": "till", "cash register": "till",
    "front steps": "front door", "front step": "front door", "loading area": "loading dock",
    "dock doors": "dock", "dock door": "dock",
}  # fmt: skip
_COMPOUND = re.compile(rf"\b(?:{'|'.join(_COMPOUNDS)})\b")
_AT_FRONT = word_set("porch doorstep stoop doorbell doormat")
PLACE_WORDS = _SIDES.union(_MEANING, _COMPOUNDS)
_MAX_NAME_WORDS = 3
_EVERY = word_set("any either each every")
_BEFORE_PLACE = word_set("the my our at in on near and or about only camera cam out") | _EVERY
_RULE = re.compile(r"\b(?:zones?|(?<!on the )(?<!washing )lines?|rules?|cross\w*)\b")
_SPOKEN = re.compile(
    r"\b(?:sa(?:id|ys?)|mention\w*|(?:thing|talk\w*) about|r[iau]ngs?)(?: the)? $"
    r"|\bsa(?:id|ys?) (?!(?:at|in|on|near) )\w+ the $"
)
_LISTED = re.compile(rf"{CAMERA_MARK},? (?:and|or) (?:(?:at|in|on) )?(?:the )?$")
_LIST_GOES_ON = re.compile(rf",? (?:and|or) (?:(?:at|in|on) )?(?:the )?{CAMERA_MARK}")
_BEFORE_PLACE_WORD = re.compile(r"\b(?:at|in|on|near|by) (?:the |my |our )?$")
_IsCommon = Callable[[str], bool]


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


class AmbiguousPlace(InvalidEventRequest):
    """The error for a place in a question, `typed`, that fits several `cameras`."""

    def __init__(self, typed: str, cameras: Sequence[NamedCamera]) -> None:
        super().__init__(f"{typed!r} fits several cameras: name one")
        self.typed, self.cameras = typed, cameras


def add_place_words(
    places: NamedPlaces,
    cameras: Sequence[NamedCamera],
    is_common: _IsCommon,
    *,
    is_search: bool = False,
) -> NamedPlaces:
    """Add the cameras that a text names by a part of their name, or by another word for it.

    Args:
        places: what `find_cameras` has left.
        cameras: the cameras that the caller may see.
        is_common: whether some words have another meaning in a question.
        is_search: a word without "at" or "on" may be that of a sign, and an unclear one stays.

    Raises:
        AmbiguousPlace: such a word fits several cameras.
    """
    if not cameras or _RULE.search(places.text):  # "the door line" is the name of a rule
        return places
    text, found = places.text, list[str]()
    words = list(re.finditer(r"[^\W_][\w'-]*|\S", text))
    end = len(words)
    while end:
        start, fitting = _place_before(words, end, cameras, is_common, bool(places.cameras))
        is_unclear = len(fitting) > 1 and words[start - 1][0] not in _EVERY
        if is_unclear and not is_search:
            raise AmbiguousPlace(text[words[start].start() : words[end - 1].end()], fitting)
        before = text[: words[start].start()]
        is_word = is_search and not (_BEFORE_PLACE_WORD.search(before) or _LISTED.search(before))
        if fitting and not is_unclear and not is_word:
            is_door = end - start > 1 and words[end - 2][0] == "dock" and text.startswith("is ")
            last = words[end - 1 - is_door]  # "is the dock door shut?" is about the door
            text = f"{before}{CAMERA_MARK}{text[last.end() :]}"
            found = [*(each.id for each in fitting), *found]
        end = start
    return replace(places, text=text, cameras=tuple(dict.fromkeys((*places.cameras, *found))))


def is_place(word: str) -> bool:
    """Whether a noun is a place that would have its own camera."""
    meaning = _MEANING.get(_COMPOUNDS.get(word, word).rpartition(" ")[2])
    return meaning is not None and meaning not in _SIDES and word not in ("lawn", "doorbell")


def _place_before(
    words: Sequence[re.Match[str]],
    end: int,
    cameras: Sequence[NamedCamera],
    is_common: _IsCommon,
    is_second: bool,
) -> tuple[int, list[NamedCamera]]:
    """Return the first word of a place that ends before the word `end`, and its cameras."""
    last, text = words[end - 1], words[0].string
    following = words[end][0] if end < len(words) else ""
    is_camera = following in ("camera", "cam", "cams")
    starts = range(end - 1, max(end - _MAX_NAME_WORDS, 0) - 1, -1)
    start = next((n for n in starts if n == 0 or words[n - 1][0] in _BEFORE_PLACE), None)
    if (
        start is None
        or is_place(following)
        or (is_thing(following) and not following.startswith("light"))
    ):
        return end - 1, []
    before, typed = text[: words[start].start()], text[words[start].start() : last.end()]
    is_listed = _LISTED.search(before) or _LIST_GOES_ON.match(text, last.end())
    is_side = _MEANING.get(typed, typed) in _SIDES
    if (
        not re.fullmatch(r"[\w -]+", typed)
        or _SPOKEN.search(before)
        or (is_second and not is_listed)  # "at the door of the shop"
        or (typed == "doorbell" and not is_camera)
        or (is_side and not is_camera and not _is_alone(before, following, is_common))
        or (kind_of(following) and not following.endswith(("one", "body")) and not is_place(typed))
    ):
        return end - 1, []
    is_known = is_side or not _parts(typed).isdisjoint(_MEANING)
    is_name_part = re.search(r"\b(?:at|in|on|near|by) the $", before) and not is_common(typed)
    fitting = _cameras_at(typed, cameras) if is_known or is_name_part or is_camera else []
    return start if fitting else end - 1, fitting


def _is_alone(before: str, following: str, is_common: _IsCommon) -> bool:
    """Whether a side is a place, as in "out back", not in "a logo on the side"."""
    is_whole = following != "of" and (not following.isalpha() or is_common(following))
    return is_whole and not re.search(r"\bwith\b|\b(?:my|our) $", before)


def _cameras_at(typed: str, cameras: Sequence[NamedCamera]) -> list[NamedCamera]:
    """Return the cameras that have the word itself, or else those with its meaning."""
    wanted = _parts(typed)
    named = [(each, name) for each in cameras for name in (each.name, each.id) if name]
    fitting = [(each, name) for each, name in named if wanted and wanted <= _parts(name)]
    exact = [(each, name) for each, name in fitting if typed in name.lower()]
    if typed in _AT_FRONT or wanted == {"front", "door"}:  # not at the garage's door
        fitting = [each for each in named if _parts(each[1]) - {"front"} == {"door"}]
    return list({each.id: each for each, _ in exact or fitting}.values())


@lru_cache(maxsize=65_536)  # each question compares the names of all cameras
def _parts(name: str) -> frozenset[str]:
    plain = " ".join(re.findall(r"[^\W_]+", name.lower()))
    words = _COMPOUND.sub(lambda found: _COMPOUNDS[found[0]], plain).split()
    return frozenset(_MEANING.get(word, word) for word in words)
