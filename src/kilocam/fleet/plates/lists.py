"""Stores lists of known plates, and tells what a tenant knows of plates."""

import re
from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from itertools import accumulate
from unicodedata import east_asian_width, normalize

from kilocam.core import Clock, SystemClock
from kilocam.core.cache import Cache
from kilocam.core.types.plates import (
    MAX_KEY_LENGTH,
    MIN_KEY_LENGTH,
    KnownPlate,
    KnownPlates,
    normalise_plate,
    plate_key,
)
from kilocam.fleet.camera_details import DisplayName
from kilocam.fleet.documents import Document, DocumentStore
from kilocam.fleet.errors import InvalidField
from kilocam.fleet.privacy import load_privacy_switches

MAX_PLATES = 5000
"""Of one list."""
MAX_NAME_LENGTH = 100
ANY_LIST, NO_LIST = "any", "none"
"""No list has these ids: in filters they mean a plate on any list, and on none."""
_FRESH_US = 2_000_000
"""Other processes use a changed list after this time at the latest."""
_MAX_TENANTS = 200
_MAX_PERIODS = 50
"""Of one plate."""
_ALWAYS = (None, None)
_PATTERN_SIGN = re.compile(r"[*?%#\[\](){}|^$+\\]|\.\.|__")


@dataclass(frozen=True, slots=True)
class PlateEntry:
    """A plate with its name. It is on its list from `from_us` on, and before `until_us`."""

    plate: str
    name: str = ""
    from_us: int | None = None
    until_us: int | None = None

    @property
    def key(self) -> str:
        """The `plate_key` of its plate."""
        return plate_key(self.plate)

    @property
    def period(self) -> tuple[int | None, int | None]:
        """Its start and its end."""
        return self.from_us, self.until_us

    def has_ended(self, now_us: int) -> bool:
        """Whether it has expired."""
        return self.until_us is not None and self.until_us <= now_us

    def is_valid(self, now_us: int) -> bool:
        """Whether it has begun, and not ended."""
        return (self.from_us or 0) <= now_us and not self.has_ended(now_us)

    def is_same_plate(self, other: PlateEntry) -> bool:
        """K AX 123 and KA X 123 have one key, and are two plates. KAX 123 may be either."""
        mine, others = ({*accumulate(map(len, each.plate.split()))} for each in (self, other))
        return self.key == other.key and (mine <= others or others <= mine)


class PlateList(Document):
    """Plates that belong together, such as those of a family."""

    KIND = "plate list"
    MAX_COUNT = 20

    name: DisplayName
    plates: Mapping[str, str] = {}
    """The name of each plate without a period; it may be empty."""
    limited: tuple[PlateEntry, ...] = ()
    """The plates with a period."""

    @property
    def entries(self) -> list[PlateEntry]:
        """All plates, also those that are not valid now."""
        return [*(PlateEntry(plate, name) for plate, name in self.plates.items()), *self.limited]

    def with_entries(
        self, added: Iterable[PlateEntry], *, kept: Iterable[PlateEntry] = ()
    ) -> PlateList:
        """A copy with these plates. One of `added` takes the place of the same one in `kept`.

        Raises:
            InvalidField: there are too many, or a plate has too many names.
        """
        by_key = defaultdict[str, list[PlateEntry]](list)
        for each in added:
            _add_entry(by_key[each.key], each)
        entries = [e for e in kept if not any(map(e.is_same_plate, by_key.get(e.key, ())))]
        entries += (each for same in by_key.values() for each in same)
        if len(entries) > MAX_PLATES:
            raise InvalidField("entries", f"a list takes {MAX_PLATES} plates: use a second list")
        return self.replace(
            plates={each.plate: each.name for each in entries if each.period == _ALWAYS},
            limited=[each for each in entries if each.period != _ALWAYS],
        )


def _add_entry(same_key: list[PlateEntry], entry: PlateEntry) -> None:
    """A plate that is given twice for one period gets both names."""
    for at, other in enumerate(same_key):
        if other.period == entry.period and other.is_same_plate(entry):
            is_known = not entry.name or f", {entry.name}, " in f", {other.name}, "
            name = other.name if is_known else ", ".join(filter(None, (other.name, entry.name)))
            if len(name) > MAX_NAME_LENGTH:
                raise InvalidField("entries", f"{entry.plate} has too many names: give it once")
            same_key[at] = replace(other, name=name)
            return
    if len(same_key) >= _MAX_PERIODS:
        raise InvalidField("entries", f"{entry.plate} has over {_MAX_PERIODS} periods: join some")
    same_key.append(entry)


def check_plate(text: str) -> str:
    """A plate as it is stored.

    Raises:
        InvalidField: it is no plate, or would become another one.
    """
    if is_pattern(text):
        raise InvalidField("entries", f"{text[:40]!r} is a pattern: write each plate in full")
    # OCR leaves out the sign of a Chinese province or a Japanese town as well.
    letters = (each for each in text if each.isalnum() and east_asian_width(each) != "W")
    if lost := next((each for each in letters if not normalise_plate(each)), ""):
        raise InvalidField(
            "entries", f"{text[:40]!r} has the letter {lost}, which is not read: leave it out"
        )
    if not MIN_KEY_LENGTH <= len(plate_key(text)) <= MAX_KEY_LENGTH:
        raise InvalidField(
            "entries",
            f"{text[:40]!r} is no plate: give {MIN_KEY_LENGTH} to {MAX_KEY_LENGTH} letters and "
            "digits",
        )
    return normalise_plate(text)


def is_pattern(text: str) -> bool:
    """Whether a text has wildcards, or the signs of a regular expression."""
    return bool(_PATTERN_SIGN.search(normalize("NFKC", text)))


class PlateDirectory:
    """The known plates of all tenants; methods raise `FleetUnavailable` without the database."""

    def __init__(self, documents: DocumentStore, clock: Clock | None = None) -> None:
        self._documents = documents
        self._clock = clock or SystemClock()
        self._fresh = Cache[str, KnownPlates](_MAX_TENANTS, self._clock)
        self._last = Cache[str, tuple[object, KnownPlates]](_MAX_TENANTS)
        """Its indexes are built again only if a list has changed, or a period begins or ends."""

    async def load(self, tenant: str) -> KnownPlates | None:
        """The plates that are on a list now; None if the administrator has switched plates off."""
        if not (await load_privacy_switches(self._documents, tenant)).plates:
            return None
        if (known := self._fresh.get(tenant)) is not None:
            return known
        lists = sorted(await self._documents.list(tenant, PlateList), key=lambda each: each.id)
        now_us, last = self._clock.wall_us(), self._last.get(tenant)
        state = lists, [entry.is_valid(now_us) for each in lists for entry in each.limited]
        if last is None or last[0] != state:
            last = self._last.put(tenant, (state, _known_plates(lists, now_us)))
        return self._fresh.put(tenant, last[1], lifetime_us=_FRESH_US)

    def refresh(self, tenant: str) -> None:
        """Use a change of a tenant's lists at once."""
        self._fresh.drop(tenant)


def _known_plates(lists: Sequence[PlateList], now_us: int) -> KnownPlates:
    valid = (
        KnownPlate(plate=entry.plate, name=entry.name, list_id=each.id, list_name=each.name)
        for each in lists
        for entry in each.entries
        if entry.is_valid(now_us)
    )
    inactive = frozenset(e.key for each in lists for e in each.limited if not e.is_valid(now_us))
    return KnownPlates(list(dict.fromkeys(valid)), inactive)  # periods of a plate may overlap
