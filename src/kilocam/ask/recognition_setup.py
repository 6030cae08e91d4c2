"""What the caller's cameras are set up to recognise, with the user's names of boxes and people."""

from collections.abc import Collection, Sequence
from dataclasses import dataclass, field

from kilocam.alerts.abilities import CameraAbility
from kilocam.core.types.object_classes import PACKAGE
from kilocam.events.kinds.state_boxes import StateBox
from kilocam.fleet.names.known_names import KnownNames


@dataclass(frozen=True, slots=True, kw_only=True)
class RecognitionSetup:
    """It has only what the caller may know."""

    boxes: Sequence[StateBox] = ()
    abilities: Sequence[CameraAbility] = ()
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
