"""No recorder runs beside these APIs, so only a test's own machines have to confirm."""

import pytest

from kilocam.run.installation.installation import Installation


@pytest.fixture(autouse=True)
def machines(monkeypatch):
    listed = []
    monkeypatch.setattr(Installation, "footage_machines", lambda _: listed)
    monkeypatch.setattr("kilocam.sites.erasure.steps._POLL_S", 0.02)
    monkeypatch.setattr("kilocam.core.operations.worker.POLL_S", 0.02)
    monkeypatch.setattr("kilocam.sites.calls.region_calls.SILENT_S", 60)
    return listed
