"""The data directory and the assignments in it."""

import errno
import os
import socket
import stat
from dataclasses import replace
from pathlib import Path

import pytest

from kilocam.cameras.exchange.assignment_file import (
    AssignedCamera,
    read_assignment,
    write_assignment,
)
from kilocam.core import ConfigError
from kilocam.core.data_dir import DataDir, data_dir_error
from kilocam.fleet import AddressCipher, Keyring


def test_new_data_directory_gets_a_version_and_private_folders(tmp_path: Path) -> None:
    data = DataDir(tmp_path / "data")
    data.open()
    data.open()
    assert (data.root / "version").read_text() == "1\n"
    assert stat.S_IMODE(data.assignments.stat().st_mode) == 0o700


def test_relative_path_becomes_absolute(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    data = DataDir(Path("data"))
    monkeypatch.chdir("/")
    assert data.nats == tmp_path / "data" / "nats"


def test_data_directory_of_a_newer_version_is_refused(tmp_path: Path) -> None:
    (tmp_path / "version").write_text("7\n")
    with pytest.raises(ConfigError, match="version 7"):
        DataDir(tmp_path).open()
    assert [file.name for file in tmp_path.iterdir()] == ["version"]


def test_directory_of_another_program_is_refused(tmp_path: Path) -> None:
    (tmp_path / "version").write_text("apple\n")
    with pytest.raises(ConfigError, match="'apple'"):
        DataDir(tmp_path).open()


def test_file_in_place_of_the_data_directory_is_reported(tmp_path: Path) -> None:
    (tmp_path / "data").touch()
    with pytest.raises(ConfigError, match=r"File exists.*--data"):
        DataDir(tmp_path / "data").open()


def test_too_long_path_of_the_data_directory_is_reported(tmp_path: Path) -> None:
    with pytest.raises(ConfigError, match=r"File name too long.*--data"):
        DataDir(tmp_path / ("d" * 300)).open()


def test_full_disk_is_reported_with_advice(tmp_path: Path) -> None:
    full = OSError(errno.ENOSPC, os.strerror(errno.ENOSPC))
    told = str(data_dir_error(tmp_path, full))
    assert str(tmp_path) in told
    assert "No space left on device" in told
    assert "free" in told


def test_socket_works_in_a_directory_with_a_long_path(tmp_path: Path) -> None:
    assert (
        DataDir(tmp_path / "d").recorder_socket("recorder-0")
        == tmp_path / "d" / "run/recorder-0.sock"
    )
    data = DataDir(tmp_path / ("ü" * 100))
    data.open()
    with socket.socket(socket.AF_UNIX) as server, socket.socket(socket.AF_UNIX) as client:
        server.bind(str(data.recorder_socket("recorder-0")))
        server.listen()
        client.connect(str(DataDir(data.root).recorder_socket("recorder-0")))
    assert (data.run / "recorder-0.sock").is_socket()


def camera(url: str) -> AssignedCamera:
    return AssignedCamera(tenant="default", camera="gate", url=url, keep_us=7)


def test_assignment_is_restored_and_contains_no_password(tmp_path: Path) -> None:
    seal = AddressCipher(Keyring.open(tmp_path / "keys.json"))
    file = tmp_path / "recorder-0.json"
    assert read_assignment(file, seal) == []
    write_assignment(file, [camera("rtsp://user:secret@host/stream")], seal)
    assert read_assignment(file, seal) == [camera("rtsp://user:secret@host/stream")]
    assert "secret" not in file.read_text()
    assert stat.S_IMODE(file.stat().st_mode) == 0o600
    assert "secret" not in repr(camera("rtsp://user:secret@host/stream"))


def test_camera_without_own_retention_uses_the_present_setting() -> None:
    """`storage.keep` may change while the control process is down."""
    plain = camera("rtsp://host/stream")
    assert [
        replace(plain, own_keep=False).retention_us(30),
        replace(plain, own_keep=True).retention_us(30),
        replace(plain, declared=True).retention_us(30),  # written at each start
        plain.retention_us(30),  # by an earlier version: when in doubt longer
        plain.retention_us(3),
    ] == [30, 7, 7, 30, 7]


def test_damaged_or_newer_assignment_is_reported(tmp_path: Path) -> None:
    seal = AddressCipher(Keyring.open(tmp_path / "keys.json"))
    file = tmp_path / "recorder-0.json"
    file.write_text("{")
    with pytest.raises(ConfigError, match=r"recorder-0\.json is damaged"):
        read_assignment(file, seal)
    for foreign in ("[]", "{}", '{"format": 1, "cameras": [{}]}', '{"format": 1, "cameras": 3}'):
        file.write_text(foreign)
        with pytest.raises(ConfigError, match="is damaged"):
            read_assignment(file, seal)
    file.write_text('{"format": 9, "cameras": []}')
    with pytest.raises(ConfigError, match="format 9"):
        read_assignment(file, seal)
