"""Reading status.json."""

import json
from pathlib import Path

import pytest

from kilocam.core import now_us
from kilocam.run.supervisor.status import read_readiness, write_status


def test_readiness_is_that_of_each_child(tmp_path: Path) -> None:
    write_status(tmp_path, "running", [])
    assert read_readiness(tmp_path) == {}
    children = [{"name": "nats", "ready": True}, {"name": "postgres", "ready": False}]
    (tmp_path / "status.json").write_text(
        json.dumps({"updated_us": now_us(), "children": children})
    )
    assert read_readiness(tmp_path) == {"nats": True, "postgres": False}


def test_old_status_is_an_error(tmp_path: Path) -> None:
    old = {"updated_us": now_us() - 60_000_000, "children": [{"name": "nats", "ready": True}]}
    (tmp_path / "status.json").write_text(json.dumps(old))
    with pytest.raises(ValueError, match="old"):
        read_readiness(tmp_path)
