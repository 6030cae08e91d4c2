"""A sign-in link is printed on terminals only."""

import io
import os

from kilocam.cli.sign_in_line import sign_in_line
from kilocam.core.data_dir import DataDir
from kilocam.core.settings import Settings
from kilocam.fleet.accounts.sessions import SessionManager
from kilocam.run.installation.installation import Installation


def test_logs_get_a_command_in_place_of_the_link(tmp_path, monkeypatch):
    monkeypatch.delenv("KUBERNETES_SERVICE_HOST", raising=False)
    installation, url = Installation(DataDir(tmp_path), Settings()), "http://127.0.0.1:8000"
    command = f"for a sign-in link, run: kilocam link --data {tmp_path}"
    assert sign_in_line(installation, url, io.StringIO()) == command
    screen, keyboard = os.openpty()
    with os.fdopen(screen), os.fdopen(keyboard, "w") as terminal:
        link = sign_in_line(installation, url, terminal).partition("?link=")[2]
        assert SessionManager(installation.keyring).redeem(link)
        monkeypatch.setenv("KUBERNETES_SERVICE_HOST", "127.0.0.1")
        assert sign_in_line(installation, url, terminal) == command
