"""Probes and metrics at `metrics.listen`."""

import http.client
import socket
import threading
from contextlib import closing

import pytest

from kilocam.core import ConfigError
from kilocam.core.metrics import MetricsPage
from kilocam.core.settings import load_settings
from kilocam.run.roles.monitor import MonitorServer, monitor_child
from kilocam.run.supervisor.child_spec import ChildState, ChildStatus
from kilocam.run.supervisor.status import write_status


@pytest.fixture
def server(tmp_path):
    with MonitorServer("127.0.0.1:0", tmp_path) as server:
        serving = threading.Thread(target=server.serve_forever, args=[0.01])
        serving.start()
        yield server
        server.shutdown()
        serving.join()


def ask(server, path, method="GET"):
    with closing(http.client.HTTPConnection(*server.server_address, timeout=30)) as connection:
        connection.request(method, path)
        answer = connection.getresponse()
        return answer.status, answer.read().decode()


def recorder(*, ready):
    return ChildStatus(
        name="recorder-0",
        role="recorder",
        state=ChildState.RUNNING,
        ready=ready,
        pid=1,
        since_us=0,
        restarts=0,
        reason="",
        says="",
        figures={},
    )


def test_machine_is_alive_before_it_is_ready(server, tmp_path):
    assert ask(server, "/healthz") == (200, "ok\n")
    assert ask(server, "/readyz")[0] == 503
    write_status(tmp_path, "running", [recorder(ready=False)])
    assert ask(server, "/readyz") == (503, "not ready: recorder-0\n")
    write_status(tmp_path, "running", [recorder(ready=True)])
    assert ask(server, "/readyz?verbose", "HEAD") == (200, "")


def test_metrics_of_the_processes_are_served(server, tmp_path):
    page = MetricsPage(process="recorder-0", role="recorder")
    page.metrics("recorder").gauge("cameras", "Cameras.").set(3)
    page.write(tmp_path / "metrics", page.text())
    assert 'cameras{process="recorder-0",role="recorder"} 3' in ask(server, "/metrics")[1]


def test_other_requests_and_silent_clients_do_not_disturb(server):
    with socket.create_connection(server.server_address):
        assert ask(server, "/status.json")[0] == 404
        assert ask(server, "/metrics", "POST")[0] == 501
        assert ask(server, "/healthz")[0] == 200


def test_used_port_is_refused_before_the_start(server, tmp_path):
    with pytest.raises(ConfigError, match=r"metrics\.listen .* in use"):
        monitor_child(f"127.0.0.1:{server.server_address[1]}", tmp_path)


@pytest.mark.parametrize("text", ["9464", "host", "host:0", "host:65536", "http://host:9464"])
def test_wrong_address_is_refused(text, monkeypatch):
    monkeypatch.setenv("KILOCAM_METRICS__LISTEN", text)
    with pytest.raises(ConfigError, match="no address"):
        load_settings()
