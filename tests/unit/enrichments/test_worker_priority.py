"""Workers for which a user waits run after recording, and before analysis."""

import pytest

from kilocam.cli.startup import _ANALYST_NICE
from kilocam.enrichments import worker


@pytest.mark.parametrize(
    ("kind", "is_awaited"),
    [("vision", True), ("embed_asked", True), ("embed_text", True), ("embed", False)],
)
def test_awaited_worker_comes_between_recorder_and_analyst(monkeypatch, kind, is_awaited):
    added = []
    monkeypatch.setattr("sys.argv", ["worker", kind, "models"])
    monkeypatch.setattr(worker, "prepare_process", lambda _, niceness: added.append(niceness) or ())
    monkeypatch.setattr(worker, "serve_tasks", lambda _: None)
    worker.main()
    assert added[0] > 0
    assert (added[0] < _ANALYST_NICE) is is_awaited
