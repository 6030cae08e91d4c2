"""Commands reach a server on this machine directly."""

import socket

import pytest

from kilocam.cli.api_client import ApiClient, ServerError


def test_token_for_loopback_does_not_go_to_a_proxy(monkeypatch):
    with socket.create_server(("127.0.0.1", 0)) as proxy, socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        monkeypatch.setenv("http_proxy", f"http://127.0.0.1:{proxy.getsockname()[1]}")
        for name in ("no_proxy", "NO_PROXY"):
            monkeypatch.delenv(name, raising=False)
        client = ApiClient(f"http://127.0.0.1:{closed.getsockname()[1]}", "secret")
        with pytest.raises(ServerError, match="refused"):
            client.call("GET", "/v1/status", wait_s=1)
