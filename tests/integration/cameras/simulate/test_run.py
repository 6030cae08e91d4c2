"""The simulator as a process, as in `kilocam simulate`."""

import json
import os
import signal
import socket
import subprocess
import sys
from pathlib import Path
from urllib.parse import urlsplit

import pytest
from testlib.ledger_queries import expected_packets

from kilocam.cameras.simulate import Ledger
from kilocam.cameras.simulate.errors import SimulateError
from kilocam.cameras.simulate.run import read_credentials
from kilocam.media.codecs import PatternSpec, pattern_media

OPTIONS = "--cameras 2 --port 0 --user operator --ledger ledger.jsonl --control control"


@pytest.fixture
def folder(tmp_path: Path) -> Path:
    spec = PatternSpec(width=160, height=96, seconds=4, bitrate_kbps=100, key_interval_s=0.5)
    pattern_media(spec, cache=tmp_path / "cache")
    next((tmp_path / "cache").iterdir()).rename(tmp_path / "street.mp4")
    return tmp_path


def order(path: Path, text: str) -> object:
    with socket.socket(socket.AF_UNIX) as sock:
        sock.settimeout(10)
        sock.connect(str(path))
        sock.sendall(text.encode() + b"\n")
        return json.loads(sock.makefile().readline())


@pytest.mark.needs("ffmpeg")
def test_simulator_plays_until_a_signal_and_writes_its_ledger(folder: Path) -> None:
    environment = os.environ | {"KILOCAM_SIMULATE_PASSWORD": "secret"}
    with subprocess.Popen(
        [sys.executable, "-m", "kilocam", "simulate", "street.mp4", *OPTIONS.split()],
        cwd=folder,
        stdout=subprocess.PIPE,
        stderr=subprocess.PIPE,
        text=True,
        env=environment,
    ) as process:
        assert process.stdout is not None
        port = urlsplit(json.loads(process.stdout.readline())["ready"]).port
        url = f"rtsp://operator:secret@127.0.0.1:{port}/cam/1"
        command = ["ffmpeg", "-v", "error", "-rtsp_transport", "tcp", "-i", url, "-t", "1"]
        player = subprocess.run(
            [*command, "-f", "null", "-"], capture_output=True, timeout=60, check=False
        )
        assert (player.returncode, player.stderr) == (0, b"")
        assert order(folder / "control", '{"do": "save"}') == {"ok": True}
        assert (folder / "ledger.jsonl").exists()
        process.send_signal(signal.SIGTERM)
        out, errors = process.communicate(timeout=30)
        assert (process.returncode, out, errors) == (0, "", "")
    ledger = Ledger.load(folder / "ledger.jsonl")
    (record,) = ledger.connections(1)
    assert record.closed_us
    assert len(list(expected_packets(ledger, 1, 0))) > 10
    assert "secret" not in (folder / "ledger.jsonl").read_text()
    assert not (folder / "control").exists()


@pytest.mark.parametrize(("user", "password"), [("operator", None), (None, "secret")])
def test_user_without_password_is_refused(
    user: str | None, password: str | None, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.delenv("KILOCAM_SIMULATE_PASSWORD", raising=False)
    with pytest.raises(SimulateError, match="--user" if user is None else "--password"):
        read_credentials(user, password)
