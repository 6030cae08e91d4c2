"""What reads return, beside events."""

from collections.abc import Collection, Sequence
from dataclasses import dataclass, field
from typing import Protocol

from kilocam.alerts.abilities import CameraAbility
from kilocam.core import Gap, Span
from kilocam.core.names import NamedCamera
from kilocam.core.types.object_classes import PACKAGE
from kilocam.core.types.reported_status import IMPORTED_STATE
from kilocam.events.backfill.requests import DisabledClassSpan
from kilocam.events.kinds.state_boxes import StateBox
from kilocam.events.types import (
    CameraWindowCounts,
)
from kilocam.fleet.names.known_names import KnownNames

PAGE_SIZE = 500
SWITCHED_OFF = "switched off"
"""The `detail` of a gap in which the camera was switched off."""


@dataclass(frozen=True, slots=True, kw_only=True)
class CameraState(NamedCamera):
    """A camera; `with_statuses` adds the last state that a recorder reported."""

    created_us: int
    state: str
    since_us: int | None = None
    reason: str = ""
    region: str = ""
    """Sentences name it like a group, so it is among `groups`."""
    imported: Span | None = None
    """From the first to the last moment of its footage from files."""

    @property
    def is_live(self) -> bool:
        """False without an address: footage is expected only where it was imported."""
        return self.state != IMPORTED_STATE


def list_films(cameras: Sequence[NamedCamera]) -> list[str]:
    """The ids of the cameras without an address."""
    return [each.id for each in cameras if isinstance(each, CameraState) and not each.is_live]


@dataclass(frozen=True, slots=True, kw_only=True)
class RecordedFootage:
    """The recorded share of a time, and its gaps."""

    share: float
    gaps: tuple[Gap, ...]
    away: tuple[Gap, ...] = ()
    """Footage that cannot be read now."""


@dataclass(frozen=True, slots=True, kw_only=True)
class AnalysisCoverage:
    """What was analysed of one camera."""

    windows: CameraWindowCounts
    disabled: tuple[DisabledClassSpan, ...] = ()
    """Classes that were switched off."""
    unanalysed_audio: tuple[Span, ...] = ()
    missing_windows: tuple[Span, ...] = ()
    """Times without a stored window; their footage waits for analysis, or was never offered."""

    @property
    def camera(self) -> str:
        """Its id."""
        return self.windows.camera


@dataclass(frozen=True, slots=True, kw_only=True)
class CameraRule:
    """A zone, line or other rule of a camera."""

    camera: str
    name: str
    kind: str
    title: str = ""


class HealthProblem(Protocol):
    """A finding of Health, without its details: they can have addresses."""

    @property
    def kind(self) -> str:
        """Such as `offline`."""

    @property
    def camera(self) -> str:
        """Empty for a problem of the installation."""


@dataclass(frozen=True, slots=True, kw_only=True)
class RecognitionSetup:
    """What the cameras are set up to recognise, as far as the caller may know it."""

    boxes: Sequence[StateBox] = ()
    abilities: Sequence[CameraAbility] = ()
    has_abilities: bool = True
    """False: few questions need them, so they are not read yet."""
    names: KnownNames = field(default_factory=KnownNames)
    unanswered_cameras: frozenset[str] = frozenset()
    """Their site has not answered. Its boxes and abilities are the last known ones, if any."""

    def areas_at(self, cameras: Collection[str]) -> list[CameraAbility]:
        """The parcel areas of some cameras; empty means all."""
        areas = (each for each in self.abilities if each.label == PACKAGE)
        return [each for each in areas if not cameras or each.camera in cameras]

    def face_cameras(self, cameras: Collection[str]) -> list[str]:
        """Those of some cameras whose faces the caller may be told; empty means all."""
        return sorted(each for each in self.names.people.cameras if not cameras or each in cameras)

    def find_people(self, name: str) -> tuple[str, ...]:
        """The whole names of the enrolled people whom a name means."""
        found = self.names.find(name)
        return found.names if found and found.person_ids else ()


NO_SETUP = RecognitionSetup()
