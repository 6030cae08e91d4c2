"""Chooses the reads of a request: those of this Kilocam, or those across its sites."""

from collections.abc import Awaitable, Callable, Collection, Coroutine, Sequence
from dataclasses import dataclass
from typing import Any, Literal, Protocol, TypeVar

from kilocam.ask.reads.local_reads import LocalReads, ReadSources
from kilocam.fleet.access.caller import Caller

Answer = TypeVar("Answer")
UseReads = Callable[[LocalReads], Coroutine[Any, Any, Answer]]


@dataclass(frozen=True, slots=True)
class ReadPurpose:
    """What the audit log of a region notes."""

    operation: Literal["search", "ask", "get_route", "list_similar_events"]
    text: str = ""


class ReadsAcrossSites(Protocol):
    """The functions of `CallerReads` for a tenant that has a site."""

    async def open(self, caller: Caller) -> LocalReads:
        """See `CallerReads.open`."""

    async def run(
        self, caller: Caller, purpose: ReadPurpose, use: UseReads[Answer], cameras: Collection[str]
    ) -> Answer:
        """See `CallerReads.run`."""


@dataclass(frozen=True, slots=True)
class CallerReads:
    """Opens the reads of callers. It looks for sites each time, since one may join at any time."""

    sources: ReadSources
    load_sites: Callable[[str], Awaitable[Sequence[object]]]
    across_sites: ReadsAcrossSites

    async def open(self, caller: Caller) -> LocalReads:
        """For a single read."""
        if await self._has_sites(caller):
            return await self.across_sites.open(caller)
        return LocalReads(self.sources, caller)

    async def run(
        self,
        caller: Caller,
        purpose: ReadPurpose,
        use: UseReads[Answer],
        cameras: Collection[str] = (),
    ) -> Answer:
        """For several reads in turn, about some cameras or all.

        `use` only reads. It is cancelled and called again when a late region answers.
        """
        if await self._has_sites(caller):
            return await self.across_sites.run(caller, purpose, use, cameras)
        return await use(LocalReads(self.sources, caller))

    async def _has_sites(self, caller: Caller) -> bool:
        return not caller.is_forwarded and bool(await self.load_sites(caller.tenant))
