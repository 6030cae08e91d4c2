"""Which tenant holds an address. Names come from a table, and nothing connects."""

import socket

import pytest

from kilocam.cameras.ingest import tenant_networks
from kilocam.cameras.ingest.tenant_networks import TenantNetworks
from kilocam.cameras.ingest.transport.dns import DnsResolver
from kilocam.core import CameraKey
from kilocam.core.types.camera_address import CameraHosts

pytestmark = pytest.mark.asyncio


def networks_with(table):
    names = DnsResolver(lambda name: [(socket.AF_INET, (table[name], 0))])
    return TenantNetworks(dict.fromkeys(("acme", "beta"), ("public", "10.0.0.0/8")), names=names)


def camera(tenant, host, *, restricted=True):
    return CameraHosts(CameraKey(tenant, host), (host,), restricted)


async def test_cameras_of_others_and_this_machine_are_closed(monkeypatch):
    monkeypatch.setattr(tenant_networks, "own_addresses", lambda: {"10.0.0.9"})
    networks = networks_with({"door.test": "10.0.0.2"})
    networks.set_cameras(
        [
            camera("default", "10.1", restricted=False),
            camera("beta", "door.test"),
            camera("acme", "10.0.0.3"),
        ]
    )
    for tenant, expected in {"acme": [3, 4], "beta": [2, 4]}.items():
        rule = await networks.rule(tenant)
        assert [n for n in (1, 2, 3, 4, 9) if rule.allows(f"10.0.0.{n}")] == expected


async def test_a_name_that_points_to_another_camera_neither_opens_nor_closes_it():
    networks = networks_with({"door.test": "10.0.0.2", "a.test": "10.0.0.2", "b.test": "10.0.0.3"})
    theirs = [camera("beta", "door.test"), camera("beta", "10.0.0.3")]
    networks.set_cameras(theirs)
    await networks.rule("beta")
    networks.set_cameras([*theirs, camera("acme", "a.test"), camera("acme", "b.test")])
    for address in ("10.0.0.2", "10.0.0.3"):
        assert not (await networks.rule("acme")).allows(address)
        assert (await networks.rule("beta")).allows(address)


async def test_no_tenant_closes_a_public_service_for_the_notifications_of_others():
    networks = networks_with({})
    networks.set_cameras([camera("beta", "1.2.3.4"), camera("beta", "10.0.0.2")])
    rule = await networks.service_rule("acme")
    assert (rule.allows("1.2.3.4"), rule.allows("10.0.0.2")) == (True, False)
