"""How many partitions each holder of leases is to have. All holders compute the same answer."""

import heapq
from collections.abc import Mapping
from dataclasses import dataclass


@dataclass(frozen=True, slots=True)
class ShareClaim:
    """The capacity of one holder of leases, and the number of partitions that it holds now."""

    weight: int
    """The number of its workers."""
    held_count: int


def divide_partitions(partitions: int, claims: Mapping[str, ShareClaim]) -> dict[str, int]:
    """The share of each holder; equal weights get shares that differ by one at most.

    Each partition goes where it gives the lowest load for a worker (the method of D'Hondt). So a
    holder that joins raises no other share, and one that leaves lowers none. In a tie the holder
    that has the partition keeps it; then the order of `claims` decides.
    """
    shares = dict.fromkeys(claims, 0)

    def bid(order: int, name: str) -> tuple[float, bool, int, str]:
        claim, count = claims[name], shares[name] + 1
        return count / claim.weight, count > claim.held_count, order, name

    bids = sorted(bid(order, name) for order, name in enumerate(claims))
    for _ in range(partitions):
        *_, order, name = bids[0]
        shares[name] += 1
        heapq.heapreplace(bids, bid(order, name))
    return shares
