"""The queue's client of a role."""

from pathlib import Path
from typing import cast

from kilocam.core.metrics import MetricsPage, collect_metrics
from kilocam.run.installation.message_schemas import create_bus
from kilocam.run.supervisor.role_process import RoleProcess


class FakeRoleProcess:
    """A role's process without a supervisor."""

    def __init__(self, name: str) -> None:
        self.name = name
        nats = {"url": "nats://127.0.0.1:1", "user": "", "password": "", "ours": True}
        self.config = {"nats": nats}
        self.page = MetricsPage(process=name, role="test")
        self.metrics = self.page.metrics


def test_metrics_of_the_queue_are_shown_for_each_process(tmp_path: Path) -> None:
    for name in ("recorder-0", "control-0"):
        process = FakeRoleProcess(name)
        create_bus(cast("RoleProcess", process))
        process.page.write(tmp_path / "metrics", process.page.text())
    lines = collect_metrics(tmp_path / "metrics").splitlines()
    found = [line for line in lines if "kilocam_bus_connected" in line]
    assert found == [
        "# HELP kilocam_bus_connected 1 while the queue is connected.",
        "# TYPE kilocam_bus_connected gauge",
        'kilocam_bus_connected{process="control-0",role="test"} 0.0',
        'kilocam_bus_connected{process="recorder-0",role="test"} 0.0',
    ]
