"""Number plates: how they are written, compared and looked up in lists.

Two plates are the same if their *keys* are equal. A key has no gaps, 0 for O and 1 for I. Plates
are *near* each other if one character of the key is wrong, missing or extra.
"""

import re
import string
import unicodedata
from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import cached_property
from typing import Literal, Self

from kilocam.core.grouping import group_values
from kilocam.core.types.object_classes import OBJECT_GROUPS, VEHICLE

PLATE_LABELS = frozenset({VEHICLE, *OBJECT_GROUPS[VEHICLE]})
"""The objects whose plates are read. Detectors take some cars for trains or boats."""
MIN_KEY_LENGTH, MAX_KEY_LENGTH = 2, 10
MIN_READ_LENGTH = 5
"""Shorter texts on a vehicle are mostly its model: A4, F150."""
MIN_NEAR_LENGTH = 5
"""A shorter plate is near too many others."""
PLATE_PATTERN = "^[A-Z0-9 ]{0,20}$"
"""Of a stored plate. The database computes the keys of these characters only."""
PlateMatch = Literal["exact", "near"]

_LOOK_ALIKES = str.maketrans(
    "\u0410\u0412\u0415\u041a\u041c\u041d\u041e\u0420\u0421\u0422\u0423\u0425\u0406"
    "\u0391\u0392\u0395\u0396\u0397\u0399\u039a\u039c\u039d\u039f\u03a1\u03a4\u03a5\u03a7\u00d8",
    "ABEKMHOPCTYXIABEZHIKMNOPTYXO",
)
"""Cyrillic and Greek plates use only letters that look like Latin ones."""
_KEY_OF = str.maketrans("OI", "01", " ")
_KEY_CHARACTERS = sorted(set((string.ascii_uppercase + string.digits).translate(_KEY_OF)))
_GROUP = re.compile("[A-Z0-9]+")


def normalise_plate(text: str) -> str:
    """A plate as it is stored: capitals without accents and digits, one space for each gap."""
    return " ".join(_GROUP.findall(_without_accents(text).upper().translate(_LOOK_ALIKES)))


def plate_key(text: str) -> str:
    """What is compared: `1B70440` for `IB7-O440`."""
    return normalise_plate(text).translate(_KEY_OF)


def looks_like_plate(text: str) -> bool:
    """Whether a text has the length of a plate, and a digit."""
    plate = normalise_plate(text).replace(" ", "")
    return MIN_READ_LENGTH <= len(plate) <= MAX_KEY_LENGTH and not plate.isalpha()


def is_near(one: str, other: str) -> bool:
    """Whether two keys differ in exactly one character, and are long enough for that to count."""
    short, long = sorted((one, other), key=len)
    if one == other or len(short) < MIN_NEAR_LENGTH or len(long) - len(short) > 1:
        return False
    at = next((n for n, each in enumerate(short) if each != long[n]), len(short))
    return long[at + 1 :] == short[at + (len(short) == len(long)) :]


def near_keys(key: str) -> frozenset[str]:
    """All keys that are near a key; about 500, so an index can look each one up."""
    edits = (
        key[:at] + new + key[at + removed :]
        for at in range(len(key) + 1)
        for removed in (0, 1)
        for new in ("", *_KEY_CHARACTERS)
    )
    return frozenset(each for each in edits if is_near(key, each))


def match_plate(wanted: str, plate: str) -> PlateMatch | None:
    """How a plate matches the one that is looked for."""
    one, other = plate_key(wanted), plate_key(plate)
    if one and one == other:
        return "exact"
    return "near" if is_near(one, other) else None


@dataclass(frozen=True, slots=True, kw_only=True)
class KnownPlate:
    """A plate on a list, with the name of its owner or vehicle."""

    plate: str
    name: str
    list_id: str
    list_name: str

    @property
    def key(self) -> str:
        """The `plate_key` of its plate, which is normalised already."""
        return self.plate.translate(_KEY_OF)


@dataclass(frozen=True)
class KnownPlates:
    """The plates on all lists of a tenant."""

    entries: Sequence[KnownPlate] = ()
    inactive_keys: frozenset[str] = frozenset()
    """The keys of plates outside their period. These are no misreadings of a valid plate."""

    def find(self, plate: str) -> Sequence[KnownPlate]:
        """The entries of this plate; if it has none, those of plates that are near it."""
        key = plate_key(plate)
        if exact := self.by_key.get(key):
            return exact
        if key in self.inactive_keys:
            return []
        lengths = (len(key) - 1, len(key), len(key) + 1)
        halves = (half for length in lengths for half in _halves(key, length))
        others = {other for half in halves for other in self._by_half.get(half, ())}
        return [e for other in sorted(others) if is_near(key, other) for e in self.by_key[other]]

    @cached_property
    def by_key(self) -> Mapping[str, Sequence[KnownPlate]]:
        """The entries of each key."""
        return dict(group_values((each.key, each) for each in self.entries))

    @cached_property
    def by_name(self) -> Mapping[str, Sequence[KnownPlate]]:
        """The entries of each name, word of a name, and name of a list; see `name_words`."""
        found = defaultdict(list)
        for each in self.entries:
            words = name_words(each.name)
            for name in {" ".join(words), *words, " ".join(name_words(each.list_name))} - {""}:
                found[name].append(each)
        return dict(found)

    @cached_property
    def _by_half(self) -> Mapping[tuple[int, str], Sequence[str]]:
        """One wrong character leaves the first or the second half of a key as it is."""
        pairs = ((half, key) for key in self.by_key for half in _halves(key, len(key)))
        return dict(group_values(pairs))


def name_words(name: str) -> list[str]:
    """The words of a name without case, accents and the ending of "Anna's"."""
    return re.findall(r"[^\W_]+", re.sub(r"['\u2019]s\b", "", _without_accents(name).casefold()))


def _without_accents(text: str) -> str:
    if text.isascii():
        return text
    return "".join(c for c in unicodedata.normalize("NFKD", text) if not unicodedata.combining(c))


def _halves(key: str, length: int) -> Iterator[tuple[int, str]]:
    """The start and the end of a key, as long as the halves of a key of `length`."""
    yield length, f"{key[: length // 2]}*"
    yield length, f"*{key[length // 2 - length :]}"


_NO_PLATES = KnownPlates()


@dataclass(frozen=True, slots=True, kw_only=True)
class PlateFilter:
    """Which plates are wanted: one, those on lists, those on no list, or by default any."""

    keys: frozenset[str] | None = None
    """The wanted plates. None: all that are not `known`, and not near a known one."""
    known: KnownPlates = _NO_PLATES
    """With `keys`: the lists that these are from. A plate counts for its own entries only."""
    only: PlateMatch | None = None
    """Leave out the other kind of match."""

    @classmethod
    def of_plate(cls, plate: str) -> Self:
        """One plate, and those near it."""
        return cls(keys=frozenset({plate_key(plate)}))

    @classmethod
    def listed(cls, entries: Iterable[KnownPlate], known: KnownPlates) -> Self:
        """Some of the known plates, and those near them."""
        return cls(keys=frozenset(each.key for each in entries), known=known)

    def restrict(self, only: PlateMatch) -> Self:
        """The filter for one kind of match."""
        return replace(self, only=only)

    def match(self, plate: str) -> PlateMatch | None:
        """How a plate matches; None if it does not."""
        found = self._match(plate_key(plate)) if plate else None
        return found if self.only in (None, found) else None

    def _match(self, key: str) -> PlateMatch | None:
        if self.keys is None:
            return None if self.known.find(key) else "exact"
        if key in self.keys:
            return "exact"
        if self.known.entries:
            return "near" if any(each.key in self.keys for each in self.known.find(key)) else None
        return "near" if any(is_near(key, each) for each in self.keys) else None
