"""Cameras whose events notify nobody."""

from kilocam.core import now_us
from kilocam.fleet import Document, DocumentStore

NO_END_US = 2**62


class _MutedCamera(Document):
    """The id is that of the camera."""

    KIND = "muted camera"
    MAX_COUNT = 100_000

    until_us: int = NO_END_US


async def load_muted_cameras(
    documents: DocumentStore, tenant: str, at_us: int | None = None
) -> dict[str, int]:
    """The end of each mute that lasts beyond a time or now, by camera; also of removed cameras."""
    at_us = now_us() if at_us is None else at_us
    mutes = await documents.list(tenant, _MutedCamera)
    return {each.id: each.until_us for each in mutes if each.until_us > at_us}


async def set_muted(
    documents: DocumentStore, tenant: str, camera: str, *, muted: bool, until_us: int | None = None
) -> None:
    """Switch the notifications of a camera off or on, for all users."""
    if muted:
        await documents.put(tenant, _MutedCamera(id=camera, until_us=until_us or NO_END_US))
    else:
        await documents.remove(tenant, _MutedCamera, camera)
