"""An erasure: a time of a camera of which nothing may be stored, now or later."""

from dataclasses import dataclass

from kilocam.core.ids import CameraKey
from kilocam.core.types.footage import Gap, GapCause
from kilocam.core.types.sub_streams import sub_stream_key

ERASE_KIND = "erase_footage"
"""The kind of the operation."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Erasure:
    """The time [start_us, end_us) of a camera and its sub stream; `id` is that of the operation."""

    id: str
    tenant: str
    camera: str
    start_us: int
    end_us: int

    @property
    def streams(self) -> tuple[CameraKey, CameraKey]:
        """The names of the camera and of its sub stream in the log."""
        key = CameraKey(self.tenant, self.camera)
        return key, sub_stream_key(key)


def erased_gap(start_us: int, end_us: int) -> Gap:
    """The gap of an erased time."""
    return Gap(start_us=start_us, end_us=end_us, cause=GapCause.ERASED)
