"""Events that no detector of Kilocam found: those of cameras and other systems, and faults."""

import re
from dataclasses import dataclass
from typing import Literal, get_args

from blake3 import blake3

from kilocam.core.ids import CameraKey, EventSource, make_timed_id

__all__ = [
    "EXTERNAL_LABEL",
    "FAULT_LABELS",
    "SIGNAL_LABELS",
    "EventSource",
    "FaultLabel",
    "FaultVerdict",
    "ReportedEvent",
]

FaultLabel = Literal[
    "offline",
    "frozen",
    "black",
    "covered",
    "moved",
    "out_of_focus",
    "wrong_clock",
    "low_frame_rate",
    "low_bit_rate",
]
FAULT_LABELS: tuple[FaultLabel, ...] = get_args(FaultLabel)
"""The labels that a camera fault can have, as an event of the source `HEALTH`."""
SIGNAL_LABELS = ("motion", "line", "input", "doorbell", "package")
"""Labels of the source `CAMERA` that Kilocam's own detectors do not have."""
EXTERNAL_LABEL = re.compile(r"[a-z0-9][a-z0-9_]{1,39}")
"""Matches the valid labels of events that other systems report (source `EXTERNAL`)."""
_CONTEXT = "kilocam 2026 reported event id"


@dataclass(frozen=True, slots=True, kw_only=True)
class ReportedEvent:
    """The present state of an event that has times, but no position in the picture."""

    key: CameraKey
    source: EventSource
    label: str
    start_us: int
    end_us: int
    """The event's end. While it lasts, this is the last time at which it was known to last."""
    text: str = ""
    """The name of a line or an input, or what was measured; empty for an object."""
    channel: str = ""
    """Tells events of one label apart that begin at the same time; it is not stored."""
    ongoing: bool = False
    """For a fault: whether it has not ended yet."""
    is_resumed: bool = False
    """It was under way at `start_us`, so it may continue an event that another process stored."""

    @property
    def id(self) -> str:
        """The event's id. It does not change when the event is extended or ended."""
        name = f"{self.key}/{self.start_us}/{self.label}/{self.channel}"
        digest = blake3(name.encode(errors="replace"), derive_key_context=_CONTEXT).digest(6)
        return make_timed_id(self.start_us, digest, self.source)


@dataclass(frozen=True, slots=True, kw_only=True)
class FaultVerdict:
    """The result of checking a camera for one kind of fault: whether it has that fault now."""

    key: CameraKey
    label: FaultLabel
    is_present: bool
    since_us: int
    """Since when the camera has had the fault or, if it is not present, has been without it."""
    at_us: int
    text: str = ""
    """The measurement behind the verdict, as a text for users."""
    view_since_us: int = 0
    """For a fault of the picture: since when the camera has had its usual view; 0 if unknown."""
    recognised_us: int = 0
    """For a fault of the picture: when a picture last showed the usual view; 0 if unknown."""
