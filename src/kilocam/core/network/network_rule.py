"""Which addresses a further tenant may connect to. Only resolved addresses are judged."""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, field
from functools import cache
from ipaddress import IPv4Address, IPv4Network, IPv6Address, IPv6Network, ip_address, ip_network
from typing import Any

PUBLIC = "public"
"""In a list of networks: the internet."""
DEFAULT_NETWORKS = (PUBLIC,)
_Network = IPv4Network | IPv6Network
_NAT64 = IPv6Network("64:ff9b::/96")
_SENSITIVE = (
    "0.0.0.0/8", "127.0.0.0/8", "169.254.0.0/16", "224.0.0.0/4", "::/96", "fe80::/10", "ff00::/8",
    "100.100.100.200", "168.63.129.16", "192.0.0.192", "fd00:ec2::254", "fd20:ce::254",
)  # fmt: skip
"""This machine, link-local, multicast, and the metadata services of clouds outside link-local.
A larger network, such as 0.0.0.0/0, does not open them."""
_NOT_PUBLIC = (
    "10.0.0.0/8", "100.64.0.0/10", "172.16.0.0/12", "192.0.0.0/24", "192.0.2.0/24",
    "192.88.99.0/24", "192.168.0.0/16", "198.18.0.0/15", "198.51.100.0/24", "203.0.113.0/24",
    "240.0.0.0/4", "2001::/23", "2001:db8::/32", "2002::/16", "3fff::/20",
)  # fmt: skip
"""IANA's registries of special addresses (RFC 6890). `is_global` differs between Pythons."""


class AddressClosed(PermissionError):
    """A tenant may not connect to an address; the text does not say what is there."""

    def __init__(self, tenant: str) -> None:
        super().__init__(
            f"this address is not open to tenant {tenant!r}; ask the operator of this "
            "installation to allow it in security.tenant_networks"
        )


def check_network(text: str) -> str:
    """An entry of a list of networks in its usual form; raises `ValueError`."""
    try:
        return text if text == PUBLIC else str(ip_network(text))
    except ValueError:
        raise ValueError(
            f'{text[:60]!r} is no network: write "192.168.7.0/24", one address, or "{PUBLIC}"'
        ) from None


def plain_address(text: str) -> IPv4Address | IPv6Address:
    """An address without its zone; of one that stands for an IPv4 address, that one."""
    address = ip_address(text.partition("%")[0])
    if isinstance(address, IPv6Address) and (address.ipv4_mapped or address in _NAT64):
        return IPv4Address(address.packed[-4:])
    return address


@dataclass(frozen=True, slots=True)
class NetworkRule:
    """The addresses that are open to a tenant.

    Attributes:
        networks: what the operator allows; see `check_network`.
        holders: addresses that are open to these tenants only, unless `networks` names them singly.
    """

    tenant: str
    networks: tuple[str, ...] = DEFAULT_NETWORKS
    holders: Mapping[str, Collection[str]] = field(default_factory=dict, repr=False)

    def allows(self, text: str) -> bool:
        """Whether the tenant may connect to a numeric address; never to a name."""
        try:
            address = plain_address(text)
        except ValueError:
            return False
        if self._is_held_by_others(str(address)):
            return False
        return next((is_open for each, is_open in _ranges(self.networks) if address in each), False)

    def check(self, text: str) -> None:
        """Raise `AddressClosed` unless the address is open."""
        if not self.allows(text):
            raise AddressClosed(self.tenant)

    def as_json(self) -> dict[str, Any]:
        """For other processes: `closed` addresses, then `ranges`, of which the first one counts."""
        return {
            "tenant": self.tenant,
            "networks": self.networks,
            "closed": [each for each in self.holders if self._is_held_by_others(each)],
            "ranges": [(str(each), is_open) for each, is_open in _ranges(self.networks)],
        }

    @classmethod
    def from_json(cls, data: Mapping[str, Any]) -> NetworkRule:
        """The rule that `as_json` has described."""
        return cls(data["tenant"], tuple(data["networks"]), dict.fromkeys(data["closed"], ()))

    def _is_held_by_others(self, address: str) -> bool:
        is_held = self.tenant not in self.holders.get(address, (self.tenant,))
        return is_held and address not in _single_addresses(self.networks)


@cache
def _single_addresses(networks: tuple[str, ...]) -> frozenset[str]:
    return frozenset(str(each[0]) for each in _parse(networks) if each.num_addresses == 1)


@cache
def _ranges(networks: tuple[str, ...]) -> tuple[tuple[_Network, bool], ...]:
    listed, sensitive = _parse(networks), _parse(_SENSITIVE)
    meant = [each for each in listed if any(each[0] in s and each[-1] in s for s in sensitive)]
    groups = [(meant, True), (sensitive, False), (listed, True)]
    if PUBLIC in networks:
        groups += [(_parse(_NOT_PUBLIC), False), (_parse(("0.0.0.0/0", "2000::/3")), True)]
    return tuple((each, is_open) for group, is_open in groups for each in group)


def _parse(networks: Sequence[str]) -> list[_Network]:
    return [ip_network(each) for each in networks if each != PUBLIC]
