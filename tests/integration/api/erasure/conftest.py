"""No recorder runs beside these APIs, so only a test's own machines have to confirm."""

import pytest

from kilocam.installation.installation import Installation


@pytest.fixture(autouse=True)
def machines(monkeypatch):
    listed = []
    monkeypatch.setattr(Installation, "footage_machines", lambda _: listed)
    monkeypatch.setattr("kilocam.api.endpoints.erasure.steps._POLL_S", 0.02)
    monkeypatch.setattr("kilocam.operations.worker.POLL_S", 0.02)
    monkeypatch.setattr("kilocam.api.sites.regions.SILENT_S", 60)
    return listed
