"""The state of cameras with a full disk, and without a recorder."""

import asyncio
import errno
import json
import os
from pathlib import Path

import pytest

from kilocam.cameras.ingest import CameraState, CameraStatus
from kilocam.cameras.recorders.camera_status_writer import CameraStatusWriter
from kilocam.core import CameraKey
from kilocam.core.status_file import StatusFile
from kilocam.run.installation.camera_status_reader import CameraStatusReader

GATE = CameraKey("default", "gate")
STATUS = CameraStatus(
    tenant="default",
    camera="gate",
    state=CameraState.RECORDING,
    since_us=1,
    cause=None,
    reason="",
    last_packet_us=1,
    packets=0,
    bytes=0,
    frames=0,
    quirks=(),
    pipeline="",
    graph="",
)


def test_connected_camera_without_storage_has_a_reason(tmp_path: Path) -> None:
    file, trouble = tmp_path / "recorder-0.cameras.json", ["footage is in memory only"]
    board = CameraStatusWriter(file, lambda key: trouble[0] if key == GATE else "")
    board.write([STATUS], 1)
    figures = asyncio.run(CameraStatusReader(tmp_path).figures())[GATE]
    assert (figures.state, figures.reason) == ("recording", trouble[0])
    board.write([STATUS._replace(reason="its own")], 2)
    figures = asyncio.run(CameraStatusReader(tmp_path).figures())[GATE]
    assert figures.reason == f"{trouble[0]}; its own"  # a notice must not hide the disk's fault


def test_old_camera_status_becomes_unknown(tmp_path: Path) -> None:
    file = tmp_path / "recorder-0.cameras.json"
    CameraStatusWriter(file).write([STATUS], 1)
    os.utime(file, (1_000_000, 1_000_000))
    figures = asyncio.run(CameraStatusReader(tmp_path).figures())[GATE]
    assert figures.state == "unknown"
    assert "not reported" in figures.reason


def test_damaged_camera_status_is_ignored(tmp_path: Path) -> None:
    (tmp_path / "recorder-0.cameras.json").write_bytes(bytes(4096))
    assert asyncio.run(CameraStatusReader(tmp_path).figures()) == {}


def test_a_status_file_is_replaced_on_a_full_disk(tmp_path: Path) -> None:
    file, texts = tmp_path / "a.json", ["[]", "[1]", "[1, 2, 3]", "[4]"]
    status = StatusFile(file)
    for text in texts[:2]:
        status.write(text)
    blocks = {each.stat().st_ino: each.stat().st_size for each in tmp_path.iterdir()}
    for text in texts[2:]:
        status.write(text)
        assert file.read_text().rstrip() == text
        assert json.loads(file.read_text()) == json.loads(text)
        assert {each.stat().st_ino: each.stat().st_size for each in tmp_path.iterdir()} == blocks
    with pytest.raises(OSError, match=os.strerror(errno.ENOENT)):
        StatusFile(tmp_path / "nowhere" / "a.json").write("[]")
