"""Stores lists of known plates, and tells what a tenant knows of plates."""

from collections.abc import Iterable, Mapping, Sequence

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
ANY_LIST, NO_LIST = "any", "none"
"""No list has these ids: in filters they mean a plate on any list, and on none."""
_FRESH_US = 2_000_000
"""Other processes use a changed list after this time at the latest."""
_MAX_TENANTS = 200


class PlateList(Document):
    """Plates that belong together, such as those of a family."""

    KIND = "plate list"
    MAX_COUNT = 20

    name: DisplayName
    plates: Mapping[str, str] = {}
    """The name of each plate, which may be empty."""

    def with_plates(self, added: Iterable[tuple[str, str]]) -> "PlateList":
        """A copy with further plates and their names; one that is on it already is replaced.

        Raises:
            InvalidField: one is no plate, or there are too many.
        """
        entries = [*self.plates.items(), *((check_plate(plate), name) for plate, name in added)]
        by_key = {plate_key(plate): (plate, name) for plate, name in entries}
        if len(by_key) > MAX_PLATES:
            raise InvalidField("entries", f"a list takes {MAX_PLATES} plates: use a second list")
        return self.replace(plates=dict(by_key.values()))


def check_plate(text: str) -> str:
    """A plate as it is stored.

    Raises:
        InvalidField: it is no plate.
    """
    if not MIN_KEY_LENGTH <= len(plate_key(text)) <= MAX_KEY_LENGTH:
        raise InvalidField(
            "entries",
            f"{text[:40]!r} is no plate: give {MIN_KEY_LENGTH} to {MAX_KEY_LENGTH} letters and "
            "digits",
        )
    return normalise_plate(text)


class PlateDirectory:
    """The known plates of all tenants; methods raise `FleetUnavailable` without the database."""

    def __init__(self, documents: DocumentStore) -> None:
        self._documents = documents
        self._fresh = Cache[str, KnownPlates](_MAX_TENANTS)
        self._last = Cache[str, tuple[Sequence[PlateList], KnownPlates]](_MAX_TENANTS)
        """Its indexes are built again only if a list has changed."""

    async def load(self, tenant: str) -> KnownPlates | None:
        """The plates on all lists; None if the administrator has switched plates off."""
        if not (await load_privacy_switches(self._documents, tenant)).plates:
            return None
        if (known := self._fresh.get(tenant)) is not None:
            return known
        lists = sorted(await self._documents.list(tenant, PlateList), key=lambda each: each.id)
        last = self._last.get(tenant)
        if last is None or last[0] != lists:
            last = self._last.put(tenant, (lists, _known_plates(lists)))
        return self._fresh.put(tenant, last[1], lifetime_us=_FRESH_US)

    def refresh(self, tenant: str) -> None:
        """Use a change of a tenant's lists at once."""
        self._fresh.drop(tenant)


def _known_plates(lists: Sequence[PlateList]) -> KnownPlates:
    return KnownPlates([
        KnownPlate(plate=plate, name=name, list_id=each.id, list_name=each.name)
        for each in lists
        for plate, name in each.plates.items()
    ])  # fmt: skip
