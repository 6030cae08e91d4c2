"""Proxies neither get the token for a server on this machine, nor turn a change into a read."""

import socket
import threading
from http.server import BaseHTTPRequestHandler, HTTPServer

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


class Redirector(BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(204 if self.path == "/moved" else 302)
        self.send_header("Location", "/moved")
        self.end_headers()

    def do_DELETE(self):
        self.do_GET()


def test_redirected_deletion_is_no_success():
    with HTTPServer(("127.0.0.1", 0), Redirector) as server:
        threading.Thread(target=server.serve_forever, args=[0.01]).start()
        try:
            client = ApiClient(f"http://127.0.0.1:{server.server_port}", "secret")
            assert client.call("GET", "/v1/cameras/door") is None
            with pytest.raises(ServerError, match="redirects"):
                client.call("DELETE", "/v1/cameras/door")
        finally:
            server.shutdown()
