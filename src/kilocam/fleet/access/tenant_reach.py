"""Keeps callers of further tenants within the networks that the operator allows them."""

from collections.abc import Sequence
from contextlib import AbstractContextManager
from functools import partial
from typing import Protocol

from kilocam.core.network.network_rule import AddressClosed
from kilocam.core.types.camera_address import connected_host
from kilocam.fleet import InvalidField
from kilocam.fleet.access.caller import Caller
from kilocam.fleet.fleet import AddressCheck


class NetworkGuard(Protocol):
    """Knows the networks that each tenant may reach."""

    async def check_host(self, tenant: str, host: str) -> None:
        """Raise `AddressClosed` if a host has no open address now."""

    async def service_address(self, tenant: str, host: str) -> str:
        """An open address of a receiver; raises `AddressClosed`, or `OSError` without any."""

    def limit(self, tenant: str, *, restricted: bool) -> AbstractContextManager[None]:
        """If `restricted`, apply the tenant's rule to the connections made inside."""

    def note_change(self, tenant: str) -> None:
        """A camera of this tenant has changed."""


def address_check(networks: NetworkGuard, caller: Caller) -> AddressCheck | None:
    """The check for the addresses that a caller gives; None for the installation's owner.

    It only gives an early answer. Each connection is judged again, as names can change.
    """
    return None if caller.is_owner else partial(_check, networks, caller.tenant)


async def _check(networks: NetworkGuard, tenant: str, urls: Sequence[str]) -> None:
    for field, url in zip(("url", "detect_url"), urls, strict=False):
        if host := connected_host(url):
            try:
                await networks.check_host(tenant, host)
            except AddressClosed as error:
                raise InvalidField(field, str(error)) from None
