"""Cameras whose events notify nobody."""

from collections.abc import Sequence

from kilocam.fleet import Document, DocumentStore
from kilocam.notifications.rules import Occurrence


class _MutedCamera(Document):
    """The id is that of the camera."""

    KIND = "muted camera"
    MAX_COUNT = 100_000


async def load_muted_cameras(documents: DocumentStore, tenant: str) -> frozenset[str]:
    """Their ids, also those of cameras that were removed since."""
    return frozenset(each.id for each in await documents.list(tenant, _MutedCamera))


async def set_muted(documents: DocumentStore, tenant: str, camera: str, *, muted: bool) -> None:
    """Switch the notifications of a camera off or on, for all users."""
    if muted:
        await documents.put(tenant, _MutedCamera(id=camera))
    else:
        await documents.remove(tenant, _MutedCamera, camera)


async def drop_muted(
    documents: DocumentStore, tenant: str, found: Sequence[Occurrence]
) -> list[Occurrence]:
    """Leave out what muted cameras saw. Their faults still notify."""
    muted = await load_muted_cameras(documents, tenant)
    return [each for each in found if each.is_fault or each.camera not in muted]
