"""Reads windows from the message queue: partition leases, and an ordered reader for each."""

import logging
from collections.abc import AsyncGenerator, Sequence
from contextlib import aclosing

from kilocam.core import CameraKey, GopRef, GopRefs, whole_partition
from kilocam.core.bus import Bus, LeaseChange, LeaseSet, StreamBacklog, StreamPosition

LEASE_GROUP = "analyse"

_log = logging.getLogger(__name__)


class BusWindowSource:
    """A `WindowSource` over the bus. The caller opens and closes both arguments."""

    def __init__(self, bus: Bus, leases: LeaseSet) -> None:
        self._bus = bus
        self._leases = leases

    async def next(self) -> LeaseChange:
        """Wait for the next change of the partition leases."""
        return await self._leases.next()

    async def release(self, partition: int) -> None:
        """Give up the lease of a partition, so that another analyst can take it."""
        await self._leases.release(partition)

    async def read(
        self, partition: int, after: StreamPosition | None
    ) -> AsyncGenerator[tuple[Sequence[GopRef], StreamPosition]]:
        """Read the windows of a partition without end.

        A subpartition gets all messages of its partition, without the windows of other cameras.
        """
        whole = whole_partition(partition)
        async with aclosing(self._bus.read_partition(whole, after=after)) as messages:
            async for message in messages:
                match message.value:
                    case GopRefs(refs=refs):
                        pass
                    case GopRef() as ref:
                        refs = (ref,)
                    case _:
                        _log.warning("%s: ignored a message that is not a window", message.subject)
                        continue
                if partition != whole:
                    refs = tuple(r for r in refs if CameraKey(r.tenant, r.camera).is_in(partition))
                yield refs, message.position

    async def unread(self, partition: int, after: StreamPosition | None) -> StreamBacklog | None:
        """The age and end of a partition's messages after a position; None if there are none."""
        return await self._bus.partition_backlog(whole_partition(partition), after=after)
