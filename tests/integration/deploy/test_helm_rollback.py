"""The size limit of a recorder over several revisions of the chart."""

import pytest
from click.testing import CliRunner
from testlib.helm_chart import render, workloads

from kilocam.cli.commands import up
from kilocam.run.installation.installation import Installation

GIB = 2**30


@pytest.fixture
def start(tmp_path, monkeypatch):
    """Gives the limit that the processes of `kilocam up` get with a revision's variables."""
    started = []
    monkeypatch.setattr(up.Startup, "run", lambda self: started.append(self._installation))

    def start(size: str, **values) -> float:
        pod = workloads(render({"recorder": {"volume": {"size": size}}, **values}))["recorder"]
        [container] = pod["spec"]["template"]["spec"]["containers"]
        env = {e["name"]: e["value"] for e in container["env"] if "_STORAGE__" in e["name"]}
        result = CliRunner().invoke(up.up, ["--roles=recorder", f"--data={tmp_path}"], env=env)
        assert result.exit_code == 0, result.output
        return Installation.from_json(started[-1].to_json()).settings.storage.max_size / GIB

    return start


def test_rollback_to_a_smaller_volume_keeps_the_limit(start):
    assert [start(size) for size in ("100Gi", "200Gi", "100Gi", "300Gi")] == [95, 190, 190, 285]


def test_own_limit_may_be_lower(start):
    own = [{"name": "KILOCAM_STORAGE__MAX_SIZE", "value": "50GiB"}]
    assert [start("200Gi"), start("200Gi", extraEnv=own)] == [190, 50]
