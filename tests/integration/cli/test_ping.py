"""`kilocam ping`, the health check of containers."""

import pytest
from click.testing import CliRunner
from tests.fakes.file_server import CLOSED_PORT, FileServer

from kilocam.cli.commands.ping import ping
from kilocam.core import KilocamError
from kilocam.core.data_dir import DataDir


def run(data, **env):
    return CliRunner().invoke(ping, ["--data", data], env=env, catch_exceptions=False).output


def test_ping_asks_the_address_of_the_data_directory_without_a_proxy(tmp_path):
    (data := DataDir(tmp_path)).open()
    with pytest.raises(KilocamError, match="--data"):
        run(tmp_path)
    with FileServer(b"ok") as api:
        assert run(tmp_path, KILOCAM_HTTP__LISTEN=api.url.removeprefix("http://")) == "ok\n"
        data.api_address.write_text(f"{api.url}\n")
        assert run(tmp_path, http_proxy=CLOSED_PORT, no_proxy="") == "ok\n"
        api.status = 503
        with pytest.raises(KilocamError, match="503"):
            run(tmp_path)
    with pytest.raises(KilocamError, match="does not answer"):
        run(tmp_path)
