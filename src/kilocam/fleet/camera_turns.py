"""When Kilocam turned a camera, so that the new picture is not reported as tampering."""

from typing import ClassVar

from kilocam.core import CameraKey
from kilocam.fleet.documents import Document, DocumentStore
from kilocam.fleet.errors import FleetNotFound

SETTLE_US = 30_000_000
"""After a command, a camera needs this long at most to arrive and to focus."""
_MAX_SPANS = 50


class _TurnSpans(Document):
    """The latest times in which a camera turned; `id` is that of the camera."""

    KIND: ClassVar[str] = "camera turns"
    MAX_COUNT: ClassVar[int] = 100_000

    spans: tuple[tuple[int, int], ...] = ()

    def add(self, start_us: int, end_us: int) -> "_TurnSpans":
        """A copy with one more span, which is joined with those that it touches."""
        apart = [(start, end) for start, end in self.spans if end < start_us or start > end_us]
        joined = [span for span in self.spans if span not in apart] + [(start_us, end_us)]
        span = (min(start for start, _ in joined), max(end for _, end in joined))
        return self.replace(spans=sorted([*apart, span])[-_MAX_SPANS:])


class CameraTurns:
    """The turns of all cameras; methods raise `FleetUnavailable` without the database."""

    def __init__(self, documents: DocumentStore) -> None:
        self._documents = documents

    async def note(self, key: CameraKey, start_us: int, end_us: int) -> None:
        """Note that the camera gets commands in this time."""
        end_us += SETTLE_US
        try:
            await self._documents.change(
                key.tenant, _TurnSpans, key.camera, lambda turns: turns.add(start_us, end_us)
            )
        except FleetNotFound:
            await self._documents.put(key.tenant, _TurnSpans(id=key.camera).add(start_us, end_us))

    async def was_turned(self, key: CameraKey, from_us: int, to_us: int) -> bool:
        """Whether a command may have changed the camera's picture in this time."""
        turns = await self._documents.get_or(key.tenant, _TurnSpans(id=key.camera))
        return any(start <= to_us and from_us <= end for start, end in turns.spans)
