"""Known people without photos, for tests that set the faces of events themselves."""

from collections.abc import Iterable, Mapping

from kilocam.fleet import DocumentStore
from kilocam.fleet.people.types import FaceSettings, KnownPerson


async def know_people(
    documents: DocumentStore, tenant: str, cameras: Iterable[str], names: Mapping[str, str],
    **settings: bool,
) -> None:  # fmt: skip
    """Switch faces on for some cameras, and store people by id."""
    for id_, name in names.items():
        await documents.put(tenant, KnownPerson(id=id_, name=name))
    await documents.put(tenant, FaceSettings(cameras=frozenset(cameras), **settings))
