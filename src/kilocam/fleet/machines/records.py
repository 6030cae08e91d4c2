"""The values that machines share in a key-value bucket; a camera is written `tenant/id`.

Machines of different versions read them. So unknown fields are ignored, and a new field needs a
default. A change that older machines must not ignore needs a higher `PROTOCOL`.
"""

import zlib
from typing import Annotated, ClassVar, Literal, Self

from pydantic import BaseModel, ConfigDict, Field

from kilocam.core.failures import FailureReport
from kilocam.fleet.machines.uncopied import UncopiedFootage

PROTOCOL = 1
CAMERA_LISTS = 16
"""Cameras are spread over this many values, because one value has at most 1 MB."""
_MAX_BYTES = 64 << 20


class SharedValue(BaseModel):
    """A value under the key `KIND.name`, stored as compressed JSON."""

    model_config = ConfigDict(frozen=True, hide_input_in_errors=True)
    KIND: ClassVar[str]

    def pack(self) -> bytes:
        """The bytes for the bucket."""
        return zlib.compress(self.model_dump_json().encode())

    @classmethod
    def unpack(cls, packed: bytes) -> Self:
        """Read the result of `pack`.

        Raises:
            ValueError: the bytes are no such value.
        """
        try:
            return cls.model_validate_json(zlib.decompressobj().decompress(packed, _MAX_BYTES))
        except zlib.error as error:
            raise ValueError(str(error)) from None


class MachineReport(SharedValue):
    """The lease of a machine, which it renews every second."""

    KIND = "lease"

    instance: str
    """Changes with each start; tells two machines with one name apart."""
    host: str = ""
    version: str = ""
    protocol: int = PROTOCOL
    keys: str = ""
    """The ids of its keys, which are no secret."""
    roles: tuple[str, ...] = ()
    labels: tuple[str, ...] = ()
    address: str = ""
    recorders: Annotated[int, Field(ge=0)] = 0
    clock_offset_us: int | None = None
    """How far its clock is ahead of that of the queue."""
    failure: str = ""
    """Why it cannot store footage."""
    gets_no_packets: bool = False
    """It has cameras, and none of them has sent anything for some seconds."""
    unreachable: tuple[str, ...] = ()
    """Machines whose footage server it cannot reach."""
    encrypts: bool = False
    """Its `storage.encrypt`."""
    uncopied: UncopiedFootage | None = None
    """The footage that only it has; None while that is unknown."""
    outputs: tuple[str, ...] = ()
    """`tenant/name` of each output in its settings."""
    failures: tuple[FailureReport, ...] = ()
    """The lasting failures of its processes, for Health."""
    not_ready: tuple[str, ...] = ()
    """Names of processes."""
    cpu_share: float = 0.0
    is_stopping: bool = False
    has_stopped: bool = False


class NameClaim(SharedValue):
    """A machine waits for a name that another one has; renewed like a lease."""

    KIND = "claim"

    host: str
    is_refused: bool
    """The other machine has renewed its lease since, so it is no predecessor."""


class RecordedCameras(SharedValue):
    """The cameras whose packets arrive at a machine."""

    KIND = "recorded"

    instance: str
    cameras: frozenset[str]


class Declaration(SharedValue):
    """The cameras in the settings file of a machine."""

    KIND = "declared"

    cameras: tuple[str, ...] = ()
    sealed: str = ""
    """Their settings, encrypted."""
    dropped: tuple[str, ...] = ()
    """Cameras that the file had once, and has no more."""


class ListedCamera(BaseModel):
    """A camera as placement and recorders need it."""

    model_config = ConfigDict(frozen=True)

    entry: str
    """The camera as in an assignment file, with its address encrypted."""
    is_paused: bool = False
    labels: tuple[str, ...] = ()
    only_on: tuple[str, ...] = ()
    """Machines that have this camera's device or file; empty for a camera on the network."""


class CameraList(SharedValue):
    """A part of all cameras, copied from the database: fail-over works without the database."""

    KIND = "cameras"

    cameras: dict[str, ListedCamera]


class MachineOrder(SharedValue):
    """What the administrator has decided for a machine."""

    KIND = "order"

    order: Literal["drain", "remove"]


class PlacementPlan(SharedValue):
    """Who records which camera; one control process writes it."""

    KIND = "plan"

    keys: str = ""
    """The ids of the installation's keys."""
    owners: dict[str, str] = {}
    stand_ins: dict[str, tuple[str, ...]] = {}
    """Machines that record a camera, too, until its owner does."""
    instances: dict[str, str] = {}
    """The running machines for which the plan was made. Others keep the cameras they have."""
    away: dict[str, int] = {}
    """Machines whose lease has ended, with its last revision."""
    drained: tuple[str, ...] = ()
    unplaced: tuple[str, ...] = ()
    """Cameras for which no machine is there."""
    moves: int = 0
    """How often a camera has changed its owner."""

    def cameras_of(self, machine: str) -> set[str]:
        """The cameras that a machine has to record."""
        own = {camera for camera, owner in self.owners.items() if owner == machine}
        return own | {camera for camera, names in self.stand_ins.items() if machine in names}
