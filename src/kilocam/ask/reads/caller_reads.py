"""Chooses the reads of a request: those of this Kilocam, or those across its sites."""

from collections.abc import Awaitable, Callable, Collection, Coroutine, Sequence
from dataclasses import dataclass
from typing import Any, Literal, Protocol

from kilocam.ask.reads.local_reads import LocalReads, ReadSources
from kilocam.fleet.access import Caller

type UseReads[Answer] = Callable[[LocalReads], Coroutine[Any, Any, Answer]]


@dataclass(frozen=True, slots=True)
class ReadPurpose:
    """What the audit log of a region notes."""

    operation: Literal["search", "ask", "get_route", "list_similar_events"]
    text: str = ""


class ReadsAcrossSites(Protocol):
    """Opens the reads of a tenant that has a site."""

    async def run[Answer](
        self,
        caller: Caller,
        use: UseReads[Answer],
        purpose: ReadPurpose | None,
        cameras: Collection[str],
    ) -> Answer:
        """See `CallerReads.run`."""


@dataclass(frozen=True, slots=True)
class CallerReads:
    """Opens the reads of callers. It looks for sites each time, since one may join at any time."""

    sources: ReadSources
    load_sites: Callable[[str], Awaitable[Sequence[object]]]
    across_sites: ReadsAcrossSites

    async def run[Answer](
        self,
        caller: Caller,
        use: UseReads[Answer],
        purpose: ReadPurpose | None = None,
        cameras: Collection[str] = (),
    ) -> Answer:
        """Call `use` with the caller's reads.

        Several reads in turn need a `purpose`, and may name their `cameras`. Then `use` must only
        read: it is cancelled and called again when a late region answers.
        """
        if not caller.is_forwarded and await self.load_sites(caller.tenant):
            return await self.across_sites.run(caller, use, purpose, cameras)
        return await use(LocalReads(self.sources, caller))
