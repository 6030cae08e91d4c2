"""Tests that run at the same time do not take each other's ports."""

import socket

import pytest
from testlib.ports import free_port, free_ports


def test_other_servers_do_not_get_a_reserved_port():
    reserved = set(free_ports(50))
    for _ in range(3000):
        with socket.create_server(("127.0.0.1", 0)) as other:
            assert other.getsockname()[1] not in reserved


@pytest.mark.parametrize("option", [socket.SO_REUSEADDR, socket.SO_REUSEPORT])
def test_reserved_port_refuses_clients_until_its_server_listens(option):
    address = "127.0.0.1", free_port()
    with pytest.raises(ConnectionRefusedError):
        socket.create_connection(address)
    with socket.socket() as server:
        server.setsockopt(socket.SOL_SOCKET, option, 1)
        server.bind(address)
        server.listen()
        socket.create_connection(address).close()
