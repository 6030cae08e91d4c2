"""How many partitions each holder of leases is to have. All holders compute the same answer."""

import heapq
import math
from collections.abc import Mapping
from dataclasses import dataclass


@dataclass(frozen=True, slots=True)
class ShareClaim:
    """What a holder can work, and what it has."""

    weight: int | None
    """Its workers; None for release 0.2.0, which keeps up to ceil(partitions / holders)."""
    held_count: int


def divide_partitions(partitions: int, claims: Mapping[str, ShareClaim]) -> dict[str, int]:
    """The share of each holder; equal weights get shares that differ by one at most.

    Each partition goes where it gives the lowest load for a worker (the method of D'Hondt). So a
    holder that joins raises no other share, and one that leaves lowers none. In a tie the holder
    that has the partition keeps it; then the order of `claims` decides.

    Holders without a weight do not follow this rule. They keep what they insist on, and the rest
    is divided as if all weights were equal.
    """
    insisted = math.ceil(partitions / len(claims))
    is_mixed = any(claim.weight is None for claim in claims.values())
    shares = {
        name: min(claim.held_count, insisted) if claim.weight is None else 0
        for name, claim in claims.items()
    }

    def bid(order: int, name: str) -> tuple[float, bool, int, str]:
        claim, count = claims[name], shares[name] + 1
        weight = 1 if is_mixed else claim.weight or 1
        return count / weight, count > claim.held_count, order, name

    bids = sorted(bid(order, name) for order, name in enumerate(claims))
    for _ in range(partitions - sum(shares.values())):
        *_, order, name = bids[0]
        shares[name] += 1
        heapq.heapreplace(bids, bid(order, name))
    return shares
