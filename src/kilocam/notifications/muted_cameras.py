"""Cameras whose events notify nobody."""

from kilocam.fleet import Document, DocumentStore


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
