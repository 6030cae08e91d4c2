"""Finds cameras by other words for their place: "on the porch" for `front-door`."""

import re
from collections.abc import Callable, Sequence
from dataclasses import replace
from functools import lru_cache

from kilocam.core.names import NamedCamera
from kilocam.events.errors import InvalidEventRequest
from kilocam.events.search.lexicon import is_thing, kind_of
from kilocam.events.search.named_cameras import CAMERA_MARK, NamedPlaces
from kilocam.events.search.vocabulary import word_set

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
