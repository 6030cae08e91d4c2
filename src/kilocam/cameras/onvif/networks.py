"""The network that discovery may address, and this machine's own networks."""

import socket
from dataclasses import dataclass
from ipaddress import IPv4Address, IPv4Interface, IPv4Network

import psutil

from kilocam.core import ConfigError

MIN_PREFIX_LENGTH = 22
"""Each address is asked only in networks of up to 1024 addresses."""
_NO_HOSTS = (IPv4Network("0.0.0.0/8"), IPv4Network("224.0.0.0/3"))


@dataclass(frozen=True, slots=True, kw_only=True)
class DiscoveryPlan:
    """Where probes go."""

    network: IPv4Network
    interfaces: tuple[IPv4Address, ...]
    """This machine's addresses from which a multicast probe is sent."""
    hosts: tuple[IPv4Address, ...]
    """Addresses that get a probe of their own, which also passes routers."""


def own_interfaces() -> list[IPv4Interface]:
    """The IPv4 addresses of this machine's interfaces that are up."""
    states = psutil.net_if_stats()
    return [
        IPv4Interface(f"{each.address}/{each.netmask}")
        for name, addresses in psutil.net_if_addrs().items()
        if getattr(states.get(name.partition(":")[0]), "isup", False)
        for each in addresses
        if each.family == socket.AF_INET and each.netmask
    ]


def own_networks() -> list[str]:
    """This machine's networks in which there can be cameras, to offer them to the operator."""
    usable = (e for e in own_interfaces() if not e.is_loopback and e.network.prefixlen < 31)
    return list(dict.fromkeys(str(each.network) for each in usable))


def plan_discovery(text: str, interfaces: list[IPv4Interface]) -> DiscoveryPlan:
    """The probes for a network such as `192.168.1.0/24`, or for one address.

    Raises:
        ConfigError: it is no network, or is too large.
    """
    try:
        network = IPv4Network(text.strip(), strict=False)
    except ValueError:
        raise ConfigError(
            f"network {text[:60]!r} is no IPv4 network: write it as 192.168.1.0/24"
        ) from None
    is_small = network.prefixlen >= MIN_PREFIX_LENGTH
    if not is_small and all(each.network != network for each in interfaces):
        raise ConfigError(
            f"network {network} is too large: name one of at most 1024 addresses "
            f"(/{MIN_PREFIX_LENGTH}), or a whole network of this machine"
        )
    if any(network.overlaps(each) for each in _NO_HOSTS):
        raise ConfigError(f"network {network} has no hosts: write it as 192.168.1.0/24")
    return DiscoveryPlan(
        network=network,
        # Multicast reaches an interface's whole network, so all of that must have been named.
        interfaces=tuple(each.ip for each in interfaces if each.network.subnet_of(network)),
        hosts=tuple(network.hosts()) if is_small else (),
    )
