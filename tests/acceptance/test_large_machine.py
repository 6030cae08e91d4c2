"""Several analysts, API processes and recorders under one `kilocam up` with embedded engines."""

import http.client
import json
import re
import time
from collections.abc import Iterator
from contextlib import ExitStack, closing
from pathlib import Path
from urllib.parse import urlsplit

import psutil
import pytest
from testlib.consistency_check import check_consistency
from testlib.recorder_harness import wait_until
from testlib.running_kilocam import POLL_S, RunningKilocam, running_kilocam
from testlib.stand_in_detector import SETTINGS, stand_in_work, stand_in_workers
from testlib.tiny_cameras import tiny_cameras

APIS, ANALYSTS = ("api-0", "api-1"), ("analyst-0", "analyst-1")
_MAX_CONNECTIONS = 200


class Client:
    """One connection, which stays with the API process that accepted it."""

    def __init__(self, it: RunningKilocam) -> None:
        self._token = it.token
        self._connection = http.client.HTTPConnection(urlsplit(it.url).netloc, timeout=30)
        self.call("GET", "/healthz")
        port = self._connection.sock.getsockname()[1]
        self.process = next(
            name
            for name in APIS
            for each in psutil.Process(it.pid(name)).net_connections()
            if each.raddr and each.raddr.port == port
        )

    def call(self, method: str, path: str, body: object = None, token: str = "") -> tuple[int, str]:
        headers = {"Authorization": f"Bearer {token or self._token}"}
        if body is not None:
            headers["Content-Type"] = "application/json"
        self._connection.request(method, path, body and json.dumps(body), headers)
        answer = self._connection.getresponse()
        return answer.status, answer.read().decode()

    def close(self) -> None:
        self._connection.close()


def one_client_each(it: RunningKilocam, stack: ExitStack) -> list[Client]:
    clients: dict[str, Client] = {}
    for _ in range(_MAX_CONNECTIONS):
        client = stack.enter_context(closing(Client(it)))
        clients[client.process] = client
        if len(clients) == len(APIS):
            break
    return [clients[name] for name in APIS]


@pytest.fixture
def stack() -> Iterator[ExitStack]:
    with ExitStack() as opened:
        yield opened


@pytest.mark.timeout(400)
def test_two_analysts_and_two_api_processes_act_as_one(tmp_path: Path, stack: ExitStack) -> None:
    cameras = 16
    groups = tiny_cameras(tmp_path, people=cameras, moving=0, quiet=0)
    settings = (
        f"[machine]\ncores = 8\n[http]\nprocesses = 2\n{SETTINGS}workers = 2\nprocesses = 2\n"
    )
    stack.enter_context(stand_in_workers(tmp_path, 0, 0))
    it = stack.enter_context(running_kilocam(groups=groups, extra=settings, own_cpu_share=True))
    it.wait_ready()
    it.wait_recording()
    wait_until(lambda: all(it.figure(name, "looked") > 0 for name in ANALYSTS), 90, "two at work")
    assert "recorder-1" not in it.children()

    with ExitStack() as clients:
        first, second = one_client_each(it, clients)
        token = json.loads(first.call("POST", "/v1/tokens", {"name": "t", "role": "viewer"})[1])
        assert second.call("GET", "/v1/cameras", token=token["token"])[0] == 200
        assert first.call("DELETE", f"/v1/tokens/{token['id']}")[0] in (200, 204)
        assert second.call("GET", "/v1/cameras", token=token["token"])[0] == 401

        (server,) = json.loads(second.call("GET", "/v1/api-servers")[1])["items"]
        drain = f"/v1/api-servers/{server['name']}/drain"
        assert first.call("PUT", drain)[0] == 204
        assert [each.call("GET", "/servingz")[0] for each in (first, second)] == [503, 503]
        processes = re.findall(
            r'kilocam_process_load\{process="(.+?)"', second.call("GET", "/metrics")[1]
        )
        assert {*APIS, *ANALYSTS} <= set(processes)

    killed_s = time.time()
    before = {name: it.kill(name) for name in ("analyst-1", "api-1")}
    wait_until(lambda: it.answers("/v1/events"), 30, "an answer of the other process")
    for name, pid in before.items():
        it.wait_replaced(name, pid)

    def is_drained() -> bool:
        return it.get_json("/v1/api-servers")["items"][0]["draining"]

    wait_until(is_drained, 30, "the new process follows the order", every_s=POLL_S)
    wait_until(
        lambda: len({w.worker for w in stand_in_work(tmp_path) if w.begin_s > killed_s + 1}) >= 2,
        90,
        "both at work again",
    )
    assert it.live(0, parts=1) > 0
    report = check_consistency(it)
    assert report.faults == []
    events = it.get_json("/v1/events?limit=500")["items"]
    assert {event["camera"] for event in events} == set(it.names)
    assert len({(event["camera"], event["start"]) for event in events}) == len(events)
    assert it.stop() == 0
    assert it.recorded().gaps == []
