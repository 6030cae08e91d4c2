"""Which addresses are open to a further tenant. Nothing here connects."""

import json

import pytest

from kilocam.core.network.network_rule import NetworkRule, check_network

MACHINE = [
    "127.0.0.1", "127.9.9.9", "0.0.0.0", "0.1.2.3", "::", "::1", "::ffff:127.0.0.1", "::127.0.0.1",
    "64:ff9b::7f00:1", "169.254.169.254", "::ffff:a9fe:a9fe", "fe80::1%eth0", "fd00:ec2::254",
    "168.63.129.16", "100.100.100.200", "239.1.1.1", "ff02::1",
]  # fmt: skip
PRIVATE = [
    "10.1.2.3", "172.31.0.1", "192.168.7.5", "::ffff:192.168.7.5", "100.64.0.1", "fd12::1",
    "255.255.255.255", "2002:7f00:1::", "2001::1", "64:ff9b:1::1", "fec0::1",
]  # fmt: skip
PUBLIC = ["1.2.3.4", "172.32.0.1", "::ffff:1.2.3.4", "64:ff9b::102:304", "2a01::1"]


def open_ones(*networks, **options):
    rule = NetworkRule("acme", *([networks] if networks else []), **options)
    copy = NetworkRule.from_json(json.loads(json.dumps(rule.as_json())))
    found = [each for each in (*MACHINE, *PRIVATE, *PUBLIC) if rule.allows(each)]
    assert found == [each for each in (*MACHINE, *PRIVATE, *PUBLIC) if copy.allows(each)]
    return found


def test_only_the_internet_is_open_by_default():
    assert open_ones() == PUBLIC
    assert not NetworkRule("acme").allows("example.org")
    assert not NetworkRule("acme", ()).allows("1.2.3.4")


def test_a_list_opens_only_its_networks():
    lan = ["192.168.7.5", "::ffff:192.168.7.5"]
    assert open_ones("192.168.7.0/24") == lan
    assert open_ones("public", "192.168.7.0/24") == lan + PUBLIC


def test_loopback_and_link_local_must_be_named_themselves():
    assert open_ones("0.0.0.0/0", "::/0") == PRIVATE + PUBLIC
    assert open_ones("127.0.0.1") == ["127.0.0.1", "::ffff:127.0.0.1", "64:ff9b::7f00:1"]


def test_the_camera_of_another_tenant_is_closed_unless_it_is_named_singly():
    theirs, shared = {"192.168.7.5": {"beta"}}, {"192.168.7.5": {"beta", "acme"}}
    assert not open_ones("192.168.7.0/24", holders=theirs)
    assert open_ones("192.168.7.0/24", holders=shared)
    assert open_ones("192.168.7.5", holders=theirs)


@pytest.mark.parametrize("text", ["lan", "192.168.7.1/24", "", "10.0.0.0/33"])
def test_what_is_no_network_is_refused(text):
    with pytest.raises(ValueError, match="is no network"):
        check_network(text)
