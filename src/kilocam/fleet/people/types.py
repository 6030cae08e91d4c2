"""The documents of known people. Only `KnownPerson` has a name; everything else has its id."""

from collections.abc import Sequence
from dataclasses import dataclass, field

from kilocam.fleet.documents import Document
from kilocam.fleet.names.known_names import FACE_SETTINGS_KIND, PERSON_KIND

MAX_PEOPLE = 200
MAX_PHOTOS = 20
"""Of one person."""
OWN_SETTINGS, CENTRAL_SETTINGS = "own", "central"


class FaceSettings(Document):
    """Where faces are compared, and who is told. A site also has those of its central server."""

    KIND = FACE_SETTINGS_KIND

    id: str = OWN_SETTINGS
    cameras: frozenset[str] = frozenset()
    viewers_see_names: bool = False
    outputs_get_names: bool = False
    accepted_by: str = ""
    """The administrator who last accepted the notice on consent and law."""
    accepted_us: int | None = None
    sites: frozenset[str] = frozenset()
    """Those that have ever had a chosen camera, and so must learn of each removal."""
    removed_cameras: frozenset[str] = frozenset()
    """Chosen ones that were removed. At a site they stay off until its central server knows."""


class KnownPerson(Document):
    """Somebody who is enrolled."""

    KIND = PERSON_KIND
    MAX_COUNT = 2 * MAX_PEOPLE

    name: str = ""
    """Empty at a site for a person of the central server, who also has only vectors there."""
    photos: tuple[str, ...] = ()
    """Each is the id of a `SealedFaceVector` and of a `SealedFacePhoto`."""


@dataclass(frozen=True, slots=True)
class PhotoOrigin:
    """The event from which a photo was taken. An erasure of its time removes the photo."""

    camera: str
    start_us: int
    end_us: int


class SealedFacePart(Document):
    """Encrypted data of one photo."""

    MAX_COUNT = KnownPerson.MAX_COUNT * MAX_PHOTOS

    sealed: str


class SealedFaceVector(SealedFacePart):
    """Numbers of 32 bits, little-endian."""

    KIND = "face vector"


class SealedFacePhoto(SealedFacePart):
    """A small JPEG of the face."""

    KIND = "face photo"

    origin: PhotoOrigin | None = None


@dataclass(frozen=True, slots=True, kw_only=True)
class EnrolledVector:
    """The decrypted vector of one photo."""

    person_id: str
    photo_id: str
    vector: Sequence[float] = field(repr=False)
