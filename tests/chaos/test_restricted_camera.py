"""The whole product keeps a tenant's camera from another one, and lists both without Postgres."""

import json
import socketserver
import subprocess
import sys
import threading
import time
import urllib.request

import pytest
from testlib.http_calls import urlopen
from testlib.running_kilocam import running_kilocam

pytestmark = pytest.mark.full
SETTINGS = '[security]\ntenant_networks = { acme = ["127.0.0.0/8"] }\n'


class Redirect(socketserver.BaseRequestHandler):
    def handle(self):
        while request := self.request.recv(4096):
            number = request.partition(b"CSeq: ")[2].split()[0].decode()
            fields = f"CSeq: {number}\r\nLocation: {self.server.target}"
            self.request.sendall(f"RTSP/1.0 302 Moved\r\n{fields}\r\n\r\n".encode())


def add_camera(it, token, url):
    request = urllib.request.Request(
        f"{it.url}/v1/cameras",
        json.dumps({"id": "door", "url": url}).encode(),
        {"Authorization": f"Bearer {token}", "Content-Type": "application/json"},
    )
    urlopen(request, timeout=60).close()


def listed(it, *options):
    command = [sys.executable, "-m", "kilocam", "camera", "list", "--data", str(it.data), *options]
    return subprocess.run(command, capture_output=True, text=True, check=True, timeout=90).stdout


def test_a_camera_of_a_tenant_is_not_redirected_to_that_of_another():
    with (
        running_kilocam(cameras=1, extra=SETTINGS, roles="recorder,control,api") as it,
        socketserver.ThreadingTCPServer(("127.0.0.2", 0), Redirect) as server,
    ):
        server.daemon_threads = True
        threading.Thread(target=server.serve_forever, daemon=True).start()
        it.wait_ready()
        it.wait_recording()
        server.target = it.get_json("/v1/cameras/cam0")["url"]
        it.post_json(
            "/v1/cameras?tenant=acme", {"id": "a", "url": "rtsp://127.0.0.2:9", "enabled": False}
        )
        token = it.post_json("/v1/tokens?tenant=acme", {"role": "admin"})["token"]
        add_camera(it, token, f"rtsp://127.0.0.2:{server.server_address[1]}/a")
        deadline = time.monotonic() + 90
        while "not open to tenant 'acme'" not in (shown := listed(it, "--tenant", "acme")):
            assert time.monotonic() < deadline, shown
        with it.frozen("postgres"):
            assert listed(it).split()[:2] == ["cam0", "recording"]
        server.shutdown()
