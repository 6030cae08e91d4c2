"""The map of a machine: of which cameras and times it has footage.

Footage that is being recorded has no end in the map. So the map changes only when a camera starts,
stops or loses old footage, and readers fetch it only then.
"""

import json
from collections.abc import Mapping
from dataclasses import dataclass, field

from blake3 import blake3

from kilocam.core import CameraKey, Span
from kilocam.recording.footage_server.errors import InvalidResponseError


@dataclass(frozen=True, slots=True, kw_only=True)
class HeldFootage:
    """What a machine has of one camera; an end of None means that more is being stored."""

    first_us: int
    last_us: int | None
    """The range of all records, gaps included."""
    spans: tuple[tuple[int, int | None], ...]
    """Start and end of footage. They may include short holes."""

    @property
    def is_recording(self) -> bool:
        """Whether the newest footage is still growing."""
        return bool(self.spans) and self.spans[-1][1] is None

    def overlaps(self, from_us: int, to_us: int) -> bool:
        """Whether the machine may have records in [from_us, to_us)."""
        return self.first_us < to_us and (self.last_us is None or self.last_us >= from_us)


@dataclass(frozen=True, slots=True, kw_only=True)
class FootageMap:
    """The cameras of one machine."""

    cameras: Mapping[CameraKey, HeldFootage]
    as_of_us: int
    """When the map was last right, in the time of its machine's footage."""
    encoded: bytes = field(repr=False)
    """The cameras as JSON."""
    digest: str
    """Differs whenever `cameras` does."""

    @classmethod
    def of(cls, cameras: Mapping[CameraKey, HeldFootage], as_of_us: int) -> FootageMap:
        """Make a map."""
        rows = [
            [*key, held.first_us, held.last_us, held.spans] for key, held in sorted(cameras.items())
        ]
        encoded = json.dumps(rows, separators=(",", ":")).encode()
        return cls(cameras=cameras, as_of_us=as_of_us, encoded=encoded, digest=_digest(encoded))

    @classmethod
    def decode(cls, encoded: bytes, as_of_us: int) -> FootageMap:
        """Read `encoded`.

        Raises:
            InvalidResponseError: it is not a map.
        """
        try:
            cameras = {
                CameraKey(str(tenant), str(camera)): HeldFootage(
                    first_us=int(first),
                    last_us=_end(last),
                    spans=tuple((int(start), _end(end)) for start, end in spans),
                )
                for tenant, camera, first, last, spans in json.loads(encoded)
            }
        except (TypeError, ValueError, OverflowError, RecursionError) as error:
            raise InvalidResponseError(f"its map of footage cannot be read: {error!r}") from None
        return cls(cameras=cameras, as_of_us=as_of_us, encoded=encoded, digest=_digest(encoded))

    def spans(self, key: CameraKey, from_us: int, to_us: int) -> list[Span]:
        """The footage of a camera that overlaps [from_us, to_us), as far as it is known."""
        held = self.cameras.get(key)
        spans = [
            Span(start_us=start, end_us=self.as_of_us if end is None else end)
            for start, end in (held.spans if held else ())
        ]
        return [s for s in spans if s.start_us < min(to_us, s.end_us) and s.end_us > from_us]


def _end(value: float | None) -> int | None:
    return None if value is None else int(value)


def _digest(encoded: bytes) -> str:
    return blake3(encoded).hexdigest(12)
