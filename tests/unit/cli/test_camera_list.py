"""`kilocam camera list` while the database is down."""

import pytest
from click.testing import CliRunner

from kilocam.cli.api_client import ApiClient, ServerError
from kilocam.cli.commands.camera import camera

STATUS = {"state": "recording", "reason": "", "bitrate_bps": 8000, "fps": 5.0}


@pytest.mark.parametrize(("status", "is_listed"), [(503, True), (403, False)])
def test_states_are_listed_without_the_database(monkeypatch, status, is_listed):
    def call(_self, _method, path, **_options):
        if path != "/v1/status":
            raise ServerError("the database does not answer", status)
        return {"items": [{"id": "gate", "status": STATUS}], "next_cursor": None}

    monkeypatch.setattr(ApiClient, "call", call)
    options = ["--server", "http://kilocam.test", "--token", "a"]
    result = CliRunner().invoke(camera, ["list", *options])
    assert (result.exit_code == 0) == ("gate" in result.stdout) == is_listed
    assert ("database" in result.stderr) == is_listed
