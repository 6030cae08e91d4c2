"""Ids of cameras and tenants, the partition of a camera, and event ids that contain a time."""

import re
from enum import StrEnum
from functools import lru_cache
from typing import NamedTuple

from blake3 import blake3

from kilocam.core.errors import ConfigError

PARTITIONS = 64
"""Subjects of the queue, rows of the database and its locks go by these. The number is fixed."""
SUBPARTITIONS = 256
"""Many analysts lease quarters of partitions. These have the numbers 256 to 511."""
_ID = re.compile(r"[a-z0-9][a-z0-9_-]{0,62}")
_CACHED_HASHES = 16_384


class EventSource(StrEnum):
    """Who found an event. Its id says so, and thus sites, withdrawals and outputs know it, too."""

    ANALYSIS = "analysis"
    CAMERA = "camera"
    """The camera's own detection."""
    HEALTH = "health"
    """A fault of the camera."""
    EXTERNAL = "external"
    """Another system, such as a doorbell or a till."""


_MARKS = {
    EventSource.ANALYSIS: "8b1c-a5e7",
    EventSource.CAMERA: "8b1c-a5e8",
    EventSource.HEALTH: "8b1c-a5e9",
    EventSource.EXTERNAL: "8b1c-a5ea",
}
"""Mark ids that begin with a time (RFC 9562, version 8). One random id in a billion has one."""
_SOURCES = {mark: source for source, mark in _MARKS.items()}


def check_id(kind: str, value: str) -> str:
    """Return `value` if it is a well-formed id, else raise `ConfigError` naming its `kind`."""
    if not _ID.fullmatch(value):
        raise ConfigError(
            f"{kind} id {value!r} is not valid: use 1 to 63 of a-z, 0-9, '-' and '_', "
            "starting with a letter or digit"
        )
    return value


class CameraKey(NamedTuple):
    """Tenant and id of a camera. Camera ids are unique only within a tenant.

    It is a tuple because it is hashed and compared thousands of times a second.
    """

    tenant: str
    camera: str

    @property
    def partition(self) -> int:
        """Partition 0..63: the first 8 bytes of BLAKE3("tenant/camera"), big-endian, mod 64."""
        return _hash(self) % PARTITIONS

    def is_in(self, partition: int) -> bool:
        """Whether the camera belongs to a partition or subpartition."""
        if partition < SUBPARTITIONS:
            return _hash(self) % PARTITIONS == partition
        return _hash(self) % SUBPARTITIONS == partition - SUBPARTITIONS

    def __str__(self) -> str:
        return f"{self.tenant}/{self.camera}"


@lru_cache(_CACHED_HASHES)
def _hash(key: CameraKey) -> int:
    return int.from_bytes(blake3(str(key).encode()).digest(8), "big")


def whole_partition(partition: int) -> int:
    """The partition that a subpartition is a part of; for a partition, itself."""
    return partition % PARTITIONS


def subpartitions_of(partition: int) -> range:
    """The subpartitions of a partition; a subpartition has none."""
    return range(SUBPARTITIONS + partition, 2 * SUBPARTITIONS, PARTITIONS)


def make_timed_id(at_us: int, name: bytes, source: EventSource = EventSource.ANALYSIS) -> str:
    """A UUID made of a time and the first 6 bytes of `name`, which is a digest.

    Ids of about the same time are neighbours in an index, so new ones are written at its end. The
    time also limits the partitions in which a query looks for an event.
    """
    time = f"{at_us // 1000 & 0xFFFF_FFFF_FFFF:012x}"
    return f"{time[:8]}-{time[8:]}-{_MARKS[source]}-{name[:6].hex()}"


MAX_BEFORE_ID_US = 7_200_000_000
"""An event begins at most this time before the time in its id. A backlog is analysed newest first,
so earlier windows continue the events of later ones."""


def parse_timed_id(id_: str) -> int | None:
    """The time in an id of `make_timed_id`, rounded down to 1 ms; None for other ids."""
    return int(id_[:8] + id_[9:13], 16) * 1000 if id_[14:23] in _SOURCES else None


def source_of_event(id_: str) -> EventSource:
    """Who found the event with this id."""
    return _SOURCES.get(id_[14:23], EventSource.ANALYSIS)
