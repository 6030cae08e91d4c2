"""What the caller's cameras are set up to recognise, with the user's names of boxes and people."""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, field

from kilocam.core.types.known_names import KnownNames
from kilocam.core.types.state_boxes import StateBox


@dataclass(frozen=True, slots=True, kw_only=True)
class ParcelSetup:
    """A camera that watches an area for parcels."""

    camera: str
    since_us: int = 0


@dataclass(frozen=True, slots=True, kw_only=True)
class RecognitionSetup:
    """It has only what the caller may know."""

    boxes: Sequence[StateBox] = ()
    parcel_areas: Sequence[ParcelSetup] = ()
    names: KnownNames = field(default_factory=KnownNames)
    sound_models: Mapping[str, bool] = field(default_factory=dict)
    """Whether each region has the model; this server has no name. Older regions do not tell."""

    def areas_at(self, cameras: Collection[str]) -> list[ParcelSetup]:
        """The parcel areas of some cameras; empty means all."""
        return [each for each in self.parcel_areas if not cameras or each.camera in cameras]

    def face_cameras(self, cameras: Collection[str]) -> list[str]:
        """Those of some cameras whose faces the caller may be told; empty means all."""
        return sorted(each for each in self.names.people.cameras if not cameras or each in cameras)

    def find_people(self, name: str) -> tuple[str, ...]:
        """The whole names of the enrolled people whom a name means."""
        found = self.names.find(name)
        return found.names if found and found.person_ids else ()


NO_SETUP = RecognitionSetup()
