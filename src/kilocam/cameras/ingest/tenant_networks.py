"""Decides which network addresses each tenant other than the installation's owner may reach.

A tenant's network rule allows its configured networks, except the addresses of other tenants'
cameras.
"""

import asyncio
import math
import socket
import time
from collections import defaultdict
from collections.abc import Awaitable, Callable, Iterable, Mapping, Sequence
from contextlib import AbstractContextManager, suppress
from functools import lru_cache, partial

import psutil

from kilocam.cameras.ingest.connect import TcpDialler, limit_connections
from kilocam.cameras.ingest.transport.dns import Address, DnsResolver, system_lookup
from kilocam.core import CameraKey
from kilocam.core.network.network_rule import DEFAULT_NETWORKS, NetworkRule, plain_address
from kilocam.core.types.camera_address import CameraHosts
from kilocam.recording.types.sub_streams import camera_of

_CACHED_HOSTS = 32_768
_LOAD_EVERY_S = 5.0
_RESOLVE_EVERY_S = 30.0
_NEW_NAMES_S = 1.0
"""How long a connection waits for the DNS lookup of newly added cameras' host names."""
type _Holders = dict[str, set[str]]


class TenantNetworks:
    """Builds each tenant's network rule from the addresses of all tenants' cameras.

    Cameras are loaded and names are resolved only when a rule is asked for.

    Args:
        allowed: the setting `security.tenant_networks`.
        load: gives the cameras of all tenants; without it, call `set_cameras`.
        names: resolves host names.
    """

    def __init__(
        self,
        allowed: Mapping[str, Sequence[str]],
        load: Callable[[], Awaitable[Iterable[CameraHosts]]] | None = None,
        names: DnsResolver | None = None,
    ) -> None:
        self._allowed = allowed
        self._load = load
        self._names = names or DnsResolver()
        self._cameras: dict[CameraKey, CameraHosts] = {}
        self._updating = asyncio.Lock()
        self._loaded_s = self._resolved_s = -math.inf
        self._changed_tenants: set[str] = set()
        self._resolved: dict[str, tuple[str, ...]] = {}
        self._resolving: asyncio.Task[None] | None = None
        self._is_stale = True
        self._holders: _Holders = {}
        self._trusted: set[str] = set()
        """The addresses of unrestricted cameras, which the installation's owner added, and those of
        this machine."""

    def set_cameras(self, cameras: Iterable[CameraHosts]) -> None:
        """Replace the cameras of all tenants."""
        found = {each.key: each for each in cameras}
        self._is_stale |= found != self._cameras
        self._cameras = found

    def note_change(self, tenant: str) -> None:
        """Note that a tenant's camera has changed; the next rule for another tenant reloads all."""
        self._changed_tenants.add(tenant)

    def dialler_for(self, stream: CameraKey) -> TcpDialler | None:
        """The dialler for a stream of a restricted camera; None for all others."""
        camera = self._cameras.get(camera_of(stream))
        if camera is None or not camera.restricted:
            return None
        return TcpDialler(self._names, partial(self.rule, stream.tenant))

    def limit(self, tenant: str, *, restricted: bool) -> AbstractContextManager[None]:
        """If `restricted`, apply a tenant's network rule to the connections of this block."""
        return limit_connections(partial(self.rule, tenant) if restricted else None)

    async def check_host(self, tenant: str, host: str) -> None:
        """Raise `AddressClosed` if the tenant may reach no address of a host.

        Unknown names pass.
        """
        rule, addresses = await self.rule(tenant), await self._addresses(host)
        if addresses and not any(map(rule.allows, addresses)):
            rule.check(addresses[0])

    async def service_address(self, tenant: str, host: str) -> str:
        """An address of a host that `service_rule` allows; raises `OSError` if there is none."""
        rule, addresses = await self.service_rule(tenant), await self._addresses(host)
        if not addresses:
            raise socket.gaierror("its name cannot be resolved")
        address = next(filter(rule.allows, addresses), addresses[0])
        rule.check(address)
        return address

    async def rule(self, tenant: str) -> NetworkRule:
        """The network rule that says which addresses a tenant's cameras may have now."""
        await self._update(tenant)
        return NetworkRule(tenant, self._networks(tenant), self._holders)

    async def service_rule(self, tenant: str) -> NetworkRule:
        """The network rule for a tenant's notifications.

        Unlike in `rule`, a public address stays open if another tenant adds it as a camera.
        Otherwise that tenant could block a public service for everybody.
        """
        await self._update(tenant)
        holders = {
            address: tenants
            for address, tenants in self._holders.items()
            if address in self._trusted or not _is_public(address)
        }
        return NetworkRule(tenant, self._networks(tenant), holders)

    def _networks(self, tenant: str) -> tuple[str, ...]:
        return tuple(self._allowed.get(tenant, DEFAULT_NETWORKS))

    async def _update(self, tenant: str) -> None:
        async with self._updating:
            is_old = time.monotonic() - self._loaded_s > _LOAD_EVERY_S
            if self._load is not None and (is_old or self._changed_tenants - {tenant}):
                self._changed_tenants, self._loaded_s = set(), -math.inf  # also if it fails
                self.set_cameras(await self._load())
                self._loaded_s = time.monotonic()
            is_due = time.monotonic() - self._resolved_s > _RESOLVE_EVERY_S
            if self._is_stale or is_due:
                await self._look_up_names(is_due=is_due)
                self._find_holders()

    async def _look_up_names(self, *, is_due: bool) -> None:
        """Resolve the cameras' host names in the background; wait briefly only if some are new."""
        hosts = {host for each in self._cameras.values() for host in each.hosts}
        names = {host for host in hosts if not _numeric(host)}
        is_new = not names <= self._resolved.keys()
        if is_new or is_due:
            self._resolved = {name: self._resolved.get(name, ()) for name in names}
            self._resolved_s = time.monotonic()
            self._resolving = asyncio.create_task(self._resolve(names))
            if is_new:
                await asyncio.wait([self._resolving], timeout=_NEW_NAMES_S)

    async def _resolve(self, names: Iterable[str]) -> None:
        async def resolve(name: str) -> None:
            if (found := await self._addresses(name)) and found != self._resolved.get(name):
                self._resolved[name], self._is_stale = found, True

        await asyncio.gather(*map(resolve, names))

    async def _addresses(self, host: str) -> tuple[str, ...]:
        with suppress(socket.gaierror):
            return _numeric(host) or _as_text(await self._names.addresses(host))
        return ()

    def _find_holders(self) -> None:
        """Work out which tenants hold each camera address.

        A tenant can point its own DNS name anywhere. So a name gives it an address only if no other
        tenant holds that address already.
        """
        trusted: _Holders = defaultdict(set)
        firm: _Holders = defaultdict(set)
        named: _Holders = defaultdict(set)
        for camera in self._cameras.values():
            for host in camera.hosts:
                claims = named if host in self._resolved else firm
                for address in self._resolved.get(host) or _numeric(host):
                    (claims if camera.restricted else trusted)[address].add(camera.key.tenant)
        holders: _Holders = {}
        for address in {*trusted, *firm, *named}:
            earlier = named.get(address, set()) & self._holders.get(address, set())
            sure = trusted.get(address, set()) | firm.get(address, set()) | earlier
            holders[address] = sure or named[address]
        own: _Holders = {each: set() for each in own_addresses()}
        self._holders, self._is_stale = holders | own, False
        self._trusted = {*trusted, *own}


def own_addresses() -> set[str]:
    """The addresses of this machine's interfaces, without loopback."""
    found = (
        plain_address(each.address)
        for addresses in psutil.net_if_addrs().values()
        for each in addresses
        if each.family in (socket.AF_INET, socket.AF_INET6)
    )
    return {str(each) for each in found if not each.is_loopback}


@lru_cache(_CACHED_HOSTS)
def _numeric(host: str) -> tuple[str, ...]:
    """The IP address of a numeric host, also of a short one such as `127.1`; empty for a name."""
    try:
        return _as_text(system_lookup(host, numeric=True))
    except socket.gaierror:
        return ()


@lru_cache(_CACHED_HOSTS)
def _is_public(address: str) -> bool:
    return NetworkRule("").allows(address)


def _as_text(addresses: Iterable[Address]) -> tuple[str, ...]:
    return tuple(str(plain_address(str(target[0]))) for _, target in addresses)
