"""Both sides of an erasure that concerns a site or a region and its central server."""

import logging
from collections.abc import Awaitable, Callable, Collection, Sequence
from dataclasses import replace
from functools import partial
from itertools import filterfalse
from typing import Annotated
from uuid import UUID

from pydantic import Field, StringConstraints

from kilocam.core import KilocamError, RetryDelay, check_id, skip_partial_outage
from kilocam.core.operations import OperationState
from kilocam.events.retention.erasure_orders import ErasureOrder, HoldingCase
from kilocam.fleet import Principal, Role, SiteCameras
from kilocam.fleet.access import Caller, Problem
from kilocam.fleet.access.long_calls import LongCalls
from kilocam.sites.calls.links import LinkedSite
from kilocam.sites.calls.region_calls import Regions, central_id
from kilocam.sites.erasure.preview import ALWAYS_UNREACHABLE, ErasurePreview, LocalPreview
from kilocam.sites.erasure_deliveries import (
    DELIVER_EVERY_S,
    ErasureDelivery,
    ErasureReceipt,
    PassedErasure,
    RemainingCopy,
    deliver_erasures,
)

_log = logging.getLogger(__name__)
_HELD = "a case there holds this time: the preview of the erasure names it; delete that case"
"""The central server stores this text, so it has no name from a region."""
Reason = Annotated[
    str,
    StringConstraints(strip_whitespace=True, min_length=1, max_length=500),
    Field(description="Why it is erased. The audit log keeps this text for 400 days."),
]


class _CentralErasure(PassedErasure):
    reason: Reason


class SiteErasures:
    """The central server calls through the tunnel; a site sends a request of its own."""

    def __init__(
        self, long: LongCalls, local: LocalPreview, regions: Regions, cameras: SiteCameras
    ) -> None:
        self._long, self._local, self._cameras = long, local, cameras
        self._directory = regions.links.directory
        self._preview = regions.share(
            "preview_erasure",
            PassedErasure,
            ErasurePreview,
            self._preview_here,
            needs=Role.ADMIN,
            longest_s=60,
        )
        self._erase = regions.share(
            "erase_footage", _CentralErasure, ErasureReceipt, self._erase_here, needs=Role.ADMIN
        )

    async def site_of(self, tenant: str, camera: str) -> LinkedSite | None:
        """The site that records or has recorded a camera."""
        return await self._directory.find_recording_site(tenant, camera)

    async def preview(self, caller: Caller, order: ErasureOrder) -> ErasurePreview:
        """What this server and the camera's site have of a time."""
        here = await self._local.describe(order.erasure(caller.tenant))
        if caller.is_forwarded or not (site := await self.site_of(caller.tenant, order.camera)):
            return here
        there = await self._ask(caller, site, order)
        if isinstance(there, RemainingCopy):
            return here.model_copy(update={"unreachable": [*here.unreachable, there]})
        cases = [HoldingCase(id=central_id(site.name, e.id), name=e.name) for e in there.cases]
        return here.model_copy(
            update={
                "footage_seconds": max(here.footage_seconds, there.footage_seconds),
                "events": {**here.events, **there.events},
                "cases": [*here.cases, *cases],
                "unreachable": [*here.unreachable, *locate(f"site {site.name}", there.unreachable)],
            }
        )

    async def _ask(
        self, caller: Caller, site: LinkedSite, order: ErasureOrder
    ) -> ErasurePreview | RemainingCopy:
        if site.allow != "admin":
            return _forbidding(site.name)
        try:
            asked = PassedErasure(id=UUID(int=0), **order.model_dump())
            return await self._preview.at(caller, site, asked)
        except KilocamError as error:
            return delayed(site.name, str(error))

    async def send(self, tenant: str, delivery: ErasureDelivery) -> ErasureReceipt:
        """Order an erasure at a site, or ask how far it is."""
        sites = await self._directory.sites(tenant)
        site = next((each for each in sites if each.name == delivery.site), None)
        if site is None or site.allow != "admin":
            return ErasureReceipt(is_done=True, unreachable=[_forbidding(delivery.site)])
        who = Principal(
            tenant=tenant, role=Role.ADMIN, subject=delivery.actor, name=delivery.actor_name
        )
        order = _CentralErasure(reason=delivery.reason, **delivery.erasure.model_dump())
        return await self._erase.at(Caller(tenant=tenant, principal=who), site, order)

    async def run(self, tenants: Callable[[], Awaitable[Collection[str]]]) -> None:
        """Bring erasures to the sites that were away, until cancelled."""

        async def deliver_all() -> None:
            for tenant in filterfalse(self._directory.had_none, await tenants()):
                with skip_partial_outage():
                    if await self._directory.sites(tenant):
                        send = partial(self.send, tenant)
                        await deliver_erasures(self._directory.documents, tenant, "sites", send)

        retry = RetryDelay(_log, "passing erasures on to sites", first_s=1, longest_s=30)
        await retry.repeat(deliver_all, every_s=5 * DELIVER_EVERY_S)

    async def receive(self, caller: Caller, given: PassedErasure) -> ErasureReceipt:
        """Erase the copies of what a site has erased. It reaches only its own cameras."""
        names = await self._cameras.camera_names(caller.tenant, caller.principal.name)
        camera = names.local_id(given.camera)
        site = await self.site_of(caller.tenant, camera)
        if site is None or site.name != names.site:
            return ErasureReceipt(is_done=True)  # it has never reported this camera
        order = ErasureOrder(**{**given.model_dump(), "camera": camera}, origin="site")
        return await self._follow(caller, f"{site.name}/{given.id}", order)

    async def _preview_here(self, caller: Caller, given: PassedErasure) -> ErasurePreview:
        return await self._local.describe(ErasureOrder(**given.model_dump()).erasure(caller.tenant))

    async def _erase_here(self, caller: Caller, given: _CentralErasure) -> ErasureReceipt:
        order = ErasureOrder(**given.model_dump(), origin="central")
        return await self._follow(caller, str(given.id), order)

    async def _follow(self, caller: Caller, id_: str, order: ErasureOrder) -> ErasureReceipt:
        """Begin the operation once. It is final from the start, since nobody here waits for it."""
        check_id("camera", order.camera)
        if order.end_us <= order.start_us:
            raise Problem(422, "invalid", "the erased time must end after its start")
        store, key = self._long.store, f"erasure/{order.origin}/{id_}"
        record = await store.find_repeated(caller.tenant, key, "")
        may_be_held = order.origin == "central" and (record is None or record.error)
        if may_be_held and await self._local.cases(order.erasure(caller.tenant)):
            raise Problem(409, "conflict", _HELD)
        if record is None:
            who = caller.principal
            actor = {"subject": who.subject, "name": who.name, "address": caller.address}
            new = replace(order.new_operation(), key=key, actor=actor, is_final=True)
            record = await store.create(caller.tenant, new)
            self._long.worker.wake()
        if record.error:
            raise Problem(503, "unavailable", "its erasure has failed, and is tried again")
        return ErasureReceipt(is_done=record.state is OperationState.SUCCEEDED, **record.result)


def delayed(site: str, problem: str) -> RemainingCopy:
    """A site, or without a name the central server, that has not erased it yet."""
    who = f"Site {site}" if site else "The central server"
    text = f"{who} cannot erase it now, and does it as soon as it can ({problem[:500]})."
    return RemainingCopy(kind="site" if site else "central_server", name=site, text=text)


def locate(place: str, copies: Sequence[RemainingCopy]) -> list[RemainingCopy]:
    """The copies that the other side has named, without those that every erasure names."""
    return [
        e if e.kind == "site" else e.model_copy(update={"text": f"At {place}: {e.text[:1500]}"})
        for e in copies
        if e.kind not in ALWAYS_UNREACHABLE
    ]


def _forbidding(site: str) -> RemainingCopy:
    text = (
        f"Site {site} keeps its own footage and events: erase them there, or set "
        'edge.allow = "admin" there and repeat this.'
    )
    return RemainingCopy(kind="site", name=site, text=text)
