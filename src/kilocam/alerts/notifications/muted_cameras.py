"""Cameras whose events notify nobody."""

from dataclasses import dataclass

from kilocam.core import DAY_US, now_us
from kilocam.fleet import Document, DocumentStore

NO_END_US = 2**62
_REMEMBERED_US = DAY_US
"""An ended mute is remembered for this time, because events from it may be analysed late. Older
events notify nobody anyway."""
_MAX_ENDED = 500


class _MutedCamera(Document):
    """The latest mute of the camera with this id, and the start and end of its earlier mutes."""

    KIND = "muted camera"
    MAX_COUNT = 100_000

    from_us: int = 0
    until_us: int = NO_END_US
    ended: tuple[tuple[int, int], ...] = ()

    def with_end(self, until_us: int, at_us: int) -> _MutedCamera:
        """Change this mute's end or, if it is over at `at_us`, begin a new mute."""
        if until_us < self.from_us:  # clocks differ, so its start is unknown
            return self.replace(from_us=0, until_us=until_us)
        if at_us < self.until_us or until_us <= at_us:
            return self.replace(until_us=until_us)
        spans = *self.ended, (self.from_us, self.until_us)
        ended = [each for each in spans if each[1] > at_us - _REMEMBERED_US]
        return self.replace(from_us=at_us, until_us=until_us, ended=ended[-_MAX_ENDED:])

    def silences(self, event_us: int, at_us: int) -> bool:
        """Whether an event at `event_us` is muted.

        A mute active at `at_us` covers all earlier too.
        """
        spans = *self.ended, (0 if at_us < self.until_us else self.from_us, self.until_us)
        return any(start_us <= event_us < end_us for start_us, end_us in spans)


@dataclass(frozen=True, slots=True)
class Mutes:
    """The present and the recent mutes of a tenant."""

    _by_camera: dict[str, _MutedCamera]

    def silences(self, camera: str, event_us: int) -> bool:
        """Whether a camera's event at this time is muted, and so notifies nobody."""
        return camera in self._by_camera and self._by_camera[camera].silences(event_us, now_us())


async def load_mutes(documents: DocumentStore, tenant: str) -> Mutes:
    """The mutes of all cameras."""
    return Mutes({each.id: each for each in await documents.list(tenant, _MutedCamera)})


async def load_muted_cameras(documents: DocumentStore, tenant: str) -> dict[str, int]:
    """The end of each present mute, by camera; also of removed cameras."""
    mutes = await documents.list(tenant, _MutedCamera)
    return {each.id: each.until_us for each in mutes if each.until_us > now_us()}


async def set_muted(
    documents: DocumentStore, tenant: str, camera: str, *, muted: bool, until_us: int | None = None
) -> None:
    """Switch the notifications of a camera off or on, for all users."""

    def edit(mute: _MutedCamera) -> _MutedCamera:
        at_us = now_us()
        end_us = (until_us or NO_END_US) if muted else min(mute.until_us, at_us)
        return mute.with_end(end_us, at_us)

    await documents.change_or(tenant, _MutedCamera(id=camera, until_us=0), edit)
