"""Many holders lease the subpartitions of the cameras' partitions instead of whole ones.

D1  The key of a partition decides: its subpartitions are leased only while its holder is
    `DIVIDED`. So a camera never has two holders, also while holders disagree about dividing.
D2  A partition is divided only while it is free, by compare-and-set.
D3  To join it again, a holder takes all its subpartitions, frees the partition, and then frees
    them. Keys are watched in the order of their changes. So whoever sees these subpartitions free
    knows that the partition is whole.
"""

import asyncio
import logging
from collections.abc import Mapping

from kilocam.core.bus.lease_table import DIVIDED, NOBODY, LeaseEntry, LeaseTable
from kilocam.core.ids import PARTITIONS, SUBPARTITIONS, subpartitions_of, whole_partition

DIVIDE_ABOVE = 16
"""With more holders than this, subpartitions are leased. Each holder would get fewer than four
whole partitions, which cannot be shared evenly."""

_log = logging.getLogger(__name__)


class PartitionDivision:
    """Decides whether whole partitions or subpartitions are leased, and changes between them.

    Args:
        table: the leases.
        me: name of this holder.
        partitions: their number; only the `PARTITIONS` of cameras can be divided.
        divide_above: partitions are divided with more holders than this, and are joined again
            when half as many are left.
    """

    def __init__(self, table: LeaseTable, *, me: str, partitions: int, divide_above: int) -> None:
        self._table = table
        self._me = me
        self._whole = range(partitions)
        self._divide_above = divide_above
        self.is_wanted = False

    @property
    def partitions(self) -> range:
        """The numbers of the units to lease now: subpartitions, or whole partitions."""
        return range(SUBPARTITIONS, 2 * SUBPARTITIONS) if self.is_wanted else self._whole

    def can_lease(self, partition: int) -> bool:
        """Whether a partition or subpartition may have a holder at this moment (D1)."""
        if partition in self._whole:
            return self._table.entry(partition).holder != DIVIDED
        return self._table.entry(whole_partition(partition)).holder == DIVIDED

    def decide(self, weights: Mapping[str, int]) -> None:
        """Decide from the number of live holders whether subpartitions are wanted.

        Between `divide_above` and half of it, the present state of most partitions is kept.
        """
        is_divided = 2 * len(self._table.entries_of(DIVIDED)) > PARTITIONS
        is_wanted = len(self._whole) == PARTITIONS and len(weights) > self._divide_above // (
            2 if is_divided else 1
        )
        if is_wanted != self.is_wanted:
            self.is_wanted = is_wanted
            _log.info("%d analysts share %d partitions", len(weights), len(self.partitions))

    async def change_free_partitions(self, weights: Mapping[str, int]) -> None:
        """Divide or join partitions that their holders have released. Each holder does some."""
        names = sorted(weights)
        entries = map(self._table.entry, self._whole[names.index(self._me) :: len(names)])
        if self.is_wanted:
            free = [each for each in entries if each.holder not in (DIVIDED, *weights)]
            free = await self._table.without_live_holder(free)
            await asyncio.gather(*(self._table.assign(each, DIVIDED) for each in free))
        else:
            divided = [each for each in entries if each.holder == DIVIDED]
            await asyncio.gather(*(self._join(each, weights) for each in divided))

    async def _join(self, whole: LeaseEntry, weights: Mapping[str, int]) -> None:
        """Make a divided partition whole again (D3), unless a live holder has a subpartition.

        The subpartitions stay in this holder's name, and the caller frees them.
        """
        parts = [self._table.entry(number) for number in subpartitions_of(whole.partition)]
        if any(part.holder in weights for part in parts):
            return
        if await self._table.without_live_holder(parts) == parts and all(
            await asyncio.gather(*(self._table.assign(part, self._me) for part in parts))
        ):
            await self._table.assign(whole, NOBODY)
