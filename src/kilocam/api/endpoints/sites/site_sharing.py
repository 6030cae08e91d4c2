"""Passes what a site has told one API server on to the others, which its next message may reach."""

import hashlib
from collections.abc import Callable, Mapping
from contextlib import suppress
from dataclasses import dataclass
from typing import Protocol
from uuid import UUID

from kilocam.core import CameraKey
from kilocam.core.types.reported_status import ReportedCameraStatus
from kilocam.fleet.access.peers import ApiPeers
from kilocam.fleet.access.problem import Problem
from kilocam.fleet.linked_sites import LinkedSite, SiteDirectory


@dataclass(frozen=True, slots=True, kw_only=True)
class SiteTurn:
    """The number of a site's message; a report also names its machine and its masks."""

    tenant: str
    site: str
    run: UUID | None
    turn: int
    machine: UUID | None = None
    masks: str = ""
    """A hash."""


@dataclass(frozen=True, slots=True)
class _SiteStatuses:
    tenant: str
    site: str
    cameras: dict[str, ReportedCameraStatus]


class _SiteStates(Protocol):
    def check_turn(self, tenant: str, site: str, message: SiteTurn) -> None: ...
    def register_machine(self, tenant: str, site: str, machine: UUID) -> None: ...
    def update_cameras(
        self, tenant: str, site: str, cameras: dict[CameraKey, ReportedCameraStatus]
    ) -> None: ...


def hash_masks(masks: object) -> str:
    """For `SiteTurn.masks`."""
    return hashlib.sha256(ascii(masks).encode()).hexdigest()[:16]


class SiteSharing:
    """Applies messages of sites on all servers; `forget_masks` empties the cache of a tenant."""

    def __init__(
        self,
        states: _SiteStates,
        forget_masks: Callable[[str | None], None],
        peers: ApiPeers,
        directory: SiteDirectory | None = None,
    ) -> None:
        self._directory = directory
        if directory:
            self._changes = peers.topic("sites", str, directory.reload)
        self._states = states
        self._forget_masks = forget_masks
        self._masks: dict[tuple[str, str], str] = {}
        self._turns = peers.topic("site-turn", SiteTurn, self._take_turn)
        self._statuses = peers.topic("site-statuses", _SiteStatuses, self._take_statuses)
        peers.after_missed_change(self._forget_all_masks)

    async def admit(self, message: SiteTurn) -> None:
        """Raise 409 for a late message or a second machine, whichever server had the other one."""
        self._apply(message)
        key = message.tenant, message.site
        if message.masks and self._masks.get(key) != message.masks:
            self._masks[key] = message.masks
            await self._turns.announce(message)
        else:
            await self._turns.ask(message)

    async def update_cameras(
        self, tenant: str, site: str, cameras: Mapping[str, ReportedCameraStatus]
    ) -> None:
        """Store the status of a site's cameras, by their ids here."""
        statuses = _SiteStatuses(tenant, site, dict(cameras))
        await self._take_statuses(statuses)
        await self._statuses.ask(statuses)

    async def update_site(self, site: LinkedSite) -> None:
        """Store what a site allows, and where its events are."""
        if self._directory and await self._directory.store(site):
            await self._changes.announce(site.tenant)

    def _apply(self, message: SiteTurn) -> None:
        self._states.check_turn(message.tenant, message.site, message)
        if message.machine is not None:
            self._states.register_machine(message.tenant, message.site, message.machine)

    async def _take_turn(self, message: SiteTurn) -> None:
        key = message.tenant, message.site
        if message.masks and self._masks.get(key) != message.masks:
            self._masks[key] = message.masks
            self._forget_masks(message.tenant)
        with suppress(Problem):
            self._apply(message)

    async def _take_statuses(self, given: _SiteStatuses) -> None:
        cameras = {CameraKey(given.tenant, id_): each for id_, each in given.cameras.items()}
        self._states.update_cameras(given.tenant, given.site, cameras)

    async def _forget_all_masks(self) -> None:
        self._forget_masks(None)
