"""Discovery with real sockets, on the loopback only."""

import socket
from contextlib import ExitStack
from ipaddress import IPv4Interface

import pytest

from kilocam.cameras.onvif import discovery
from kilocam.cameras.onvif.networks import plan_discovery
from kilocam.cameras.simulate.onvif import SimulatedDevice
from kilocam.cameras.simulate.onvif.discovery import answer_discovery
from kilocam.core import ConfigError

LOOPBACK = [IPv4Interface("127.0.0.1/8")]
LANS = [IPv4Interface("192.168.1.5/24"), IPv4Interface("10.1.2.3/16"), *LOOPBACK]


def device_at(host, port=80, **names):
    return SimulatedDevice(host=host, port=port, **names)  # it need not listen


async def discover(network, port, expected_count):
    """Search until the expected devices have answered in time."""
    plan = plan_discovery(network, LOOPBACK)
    for wait_s in (0.05, 0.5, 5):
        found = await discovery.discover_devices(plan, port=port, wait_s=wait_s)
        if len(found) >= expected_count:
            break
    return found


@pytest.mark.asyncio
@pytest.mark.parametrize("network", ["127.0.0.0/8", "127.0.0.0/29"], ids=["multicast", "unicast"])
async def test_devices_are_found_once_with_their_names(network):
    devices = [device_at("127.0.0.1", 81 + n, manufacturer="Tür & Co", model="X 1") for n in (0, 1)]
    async with answer_discovery(devices, port=0) as port:
        found = await discover(network, port, 2)
    assert [each.onvif_url for each in found] == [each.url for each in devices]
    assert (found[0].host, found[0].name, found[0].model) == ("127.0.0.1", "Tür & Co", "X 1")


@pytest.mark.asyncio
async def test_answer_that_names_another_host_is_ignored():
    devices = [device_at("127.0.1.1"), device_at("127.0.0.2"), device_at("127.0.0.1")]
    async with answer_discovery(devices, port=0) as port:
        assert [each.onvif_url for each in await discover("127.0.0.0/29", port, 1)] == [
            devices[-1].url
        ]


@pytest.mark.asyncio
async def test_only_the_named_network_gets_probes():
    with ExitStack() as stack:
        inside, outside, group = (
            stack.enter_context(socket.socket(type=socket.SOCK_DGRAM)) for _ in range(3)
        )
        inside.bind(("127.0.0.2", 0))
        port = inside.getsockname()[1]
        outside.bind(("127.0.0.5", port))
        group.bind((discovery.MULTICAST_GROUP, port))
        membership = socket.inet_aton(discovery.MULTICAST_GROUP) + socket.inet_aton("127.0.0.1")
        group.setsockopt(socket.IPPROTO_IP, socket.IP_ADD_MEMBERSHIP, membership)
        assert await discover("127.0.0.0/30", port, 0) == []
        inside.settimeout(30)
        assert b"NetworkVideoTransmitter" in inside.recv(4096)
        for other in (outside, group):
            with pytest.raises(BlockingIOError):
                other.recv(4096, socket.MSG_DONTWAIT)


@pytest.mark.parametrize(
    ("network", "interfaces", "host_count"),
    [
        ("192.168.1.77/24", ["192.168.1.5"], 254),
        ("192.168.0.0/22", ["192.168.1.5"], 1022),
        ("192.168.1.0/25", [], 126),
        ("172.16.0.9", [], 1),
        ("10.1.0.0/16", ["10.1.2.3"], 0),
    ],
)
def test_multicast_is_planned_only_for_a_wholly_named_network(network, interfaces, host_count):
    plan = plan_discovery(network, LANS)
    assert ([str(each) for each in plan.interfaces], len(plan.hosts)) == (interfaces, host_count)


@pytest.mark.parametrize(
    ("network", "word"),
    [
        ("10.0.0.0/8", "large"),
        ("0.0.0.0/0", "large"),
        ("192.168.0.0/21", "large"),
        ("239.255.255.250", "no hosts"),
        ("255.255.255.255", "no hosts"),
        ("fe80::/120", "IPv4"),
        ("cameras", "IPv4"),
    ],
)
def test_network_is_refused(network, word):
    with pytest.raises(ConfigError, match=word):
        plan_discovery(network, LANS)
