"""Drops a site's copies of known people when no central server could remove them any more.

Of several machines only one has `[edge]`, so the database remembers which one that is.
"""

import asyncio
import logging
from contextlib import suppress
from dataclasses import dataclass

from kilocam.core import Clock, RetryDelay
from kilocam.core.settings import EdgeSettings
from kilocam.core.units import DAY_US
from kilocam.fleet import SYSTEM, DocumentStore, FleetConflict
from kilocam.fleet.documents import Document
from kilocam.sites.people.copies import SitePeople

_log = logging.getLogger(__name__)
GONE_US = 7 * DAY_US
"""A machine that has not renewed its link for so long is taken to be gone."""


class CentralLink(Document):
    """The machine that lets a central server store vectors. Its id is the tenant."""

    KIND = "central link"

    machine: str = ""
    """Empty if an earlier release has stored the vectors."""
    seen_us: int


@dataclass(slots=True, kw_only=True)
class CentralLinkWatch:
    """Each machine with an API has one."""

    people: SitePeople
    documents: DocumentStore
    clock: Clock
    edge: EdgeSettings
    machine: str
    is_shared: bool
    _has_checked: bool = False
    """The first check lets no link expire, because all machines may have been off."""

    async def run(self) -> None:
        """Check each hour, until cancelled."""
        await asyncio.sleep(10)  # the database may still be starting
        retry = RetryDelay(_log, "checking copies of known people", first_s=10, longest_s=60)
        await retry.repeat(self.check, every_s=3600)

    async def check(self) -> None:
        """Renew this machine's link, and drop the copies of those that have ended."""
        links = {each.id: each for each in await self.documents.list(SYSTEM, CentralLink)}
        for tenant in {*links, self.edge.tenant}:
            new = CentralLink(id=tenant, seen_us=self.clock.wall_us())
            is_linked_here = bool(self.edge.centre) and tenant == self.edge.tenant
            if is_linked_here and self.edge.allow == "admin":
                await self.documents.put(SYSTEM, new.replace(machine=self.machine))
            elif is_linked_here or not self.is_shared or self._has_ended(links.get(tenant)):
                await self.people.drop_copies(tenant)
                await self.documents.remove(SYSTEM, CentralLink, tenant)
            elif tenant not in links and await self.people.has_copies(tenant):
                with suppress(FleetConflict):
                    await self.documents.put(SYSTEM, new, replace=False)
        self._has_checked = True

    def _has_ended(self, link: CentralLink | None) -> bool:
        if link is None:
            return False
        is_old = self._has_checked and self.clock.wall_us() - link.seen_us > GONE_US
        return is_old or link.machine == self.machine
