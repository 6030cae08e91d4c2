"""Checks of `kilocam doctor`."""

import hashlib
import json
import socket
import time
from pathlib import Path

import pytest

from kilocam.analysis import ModelManifest
from kilocam.cli.api_client import ApiClient
from kilocam.cli.check_result import CheckResult
from kilocam.cli.doctor import (
    examine_answers,
    examine_cameras,
    examine_decoders,
    examine_llm,
    examine_model_files,
    examine_models,
    examine_port,
    own_address,
)
from kilocam.cli.sub_stream_offer import examine_sub_streams
from kilocam.core import ConfigError
from kilocam.core.data_dir import DataDir
from kilocam.core.settings import CameraSettings, LlmSettings, Settings
from kilocam.media.codecs.hwaccel import Codec, DeviceTrial
from kilocam.run.installation.installation import Installation


def test_doctor_offers_sub_streams_for_cameras_without_one(tmp_path: Path) -> None:
    both = CameraSettings(id="yard", url="rtsp://cam/1", detect_url="rtsp://cam/2")
    others = (both, CameraSettings(id="usb", url="v4l2:///dev/video0"))
    assert not list(examine_sub_streams(Settings(camera=others), tmp_path))
    gate = CameraSettings(id="gate", url="rtsp://me:secret@cam/1")
    [offer] = examine_sub_streams(Settings(camera=(gate, *others)), tmp_path)
    assert offer.ok
    assert "none for gate;" in offer.text


def test_doctor_reports_an_invalid_camera_address() -> None:
    good, bad = (CameraSettings(id="gate", url=f"{scheme}://cam/1") for scheme in ("rtsp", "ftp"))
    assert examine_cameras(Settings(camera=[good])).ok
    found = examine_cameras(Settings(camera=[bad]))
    assert not found.ok
    assert "'gate'" in found.text
    assert "'ftp://cam/1'" in found.text


def test_doctor_shows_the_speed_of_decoders() -> None:
    costs: list[tuple[Codec, float]] = [("h264", 2.0), ("hevc", 0.5)]
    trials = [DeviceTrial(device="cuda", codec=c, ms=ms, software_ms=1.5) for c, ms in costs]
    shown = examine_decoders(trials).text
    slow, fast = shown[: shown.index("hevc")], shown[shown.index("hevc") :]
    for part, facts in (
        (slow, ("h264", "2 ms", "1.5", "software is used")),
        (fast, ("0.5 ms", "1.5", "cuda is used")),
    ):
        for fact in facts:
            assert fact in part
    assert "no hardware decoder" in examine_decoders([]).text


def port_finding(data: Path, port: int) -> CheckResult:
    return examine_port(f"127.0.0.1:{port}", DataDir(data))


def runs(data: Path, port: int, *, updated_s: float, state: str = "running") -> None:
    (data / "run").mkdir(exist_ok=True)
    (data / "run" / "address").write_text(f"http://127.0.0.1:{port}\n")
    status = {"pid": 4711, "state": state, "updated_us": int(updated_s * 1e6)}
    (data / "run" / "status.json").write_text(json.dumps(status))


def test_port_used_by_kilocam_itself_is_ok(tmp_path: Path) -> None:
    with socket.create_server(("127.0.0.1", 0)) as server:
        port = server.getsockname()[1]
        runs(tmp_path, port, updated_s=time.time())
        found = port_finding(tmp_path, port)
    assert found.ok
    for fact in (f"127.0.0.1:{port}", "4711", str(tmp_path)):
        assert fact in found.text


def test_port_used_by_another_program_is_a_problem(tmp_path: Path) -> None:
    with socket.create_server(("127.0.0.1", 0)) as server:
        port = server.getsockname()[1]
        wrong = [
            (port, time.time() - 60, "running"),  # it died
            (port, time.time(), "stopped"),
            (port + 1, time.time(), "running"),  # it serves elsewhere
        ]
        assert not port_finding(tmp_path, port).ok
        for there, updated_s, state in wrong:
            runs(tmp_path, there, updated_s=updated_s, state=state)
            found = port_finding(tmp_path, port)
            assert not found.ok
            assert "Address already in use" in found.text
            assert "--http" in found.remedy


def test_free_port_is_ok(tmp_path: Path) -> None:
    found = port_finding(tmp_path, 0)
    assert found.ok
    assert "127.0.0.1:0" in found.text


def test_doctor_shows_version_and_licence_of_models(tmp_path: Path) -> None:
    for name, content in (("eye", b"one"), ("lens", b"another")):
        manifest = ModelManifest(
            name=name,
            version="7",
            file=f"{name}.onnx",
            licence="MIT",
            source="here",
            sha256=hashlib.sha256(b"one").hexdigest(),
            input=(1, 2, 2, 3),
            classes={0: "person"},
        )
        (tmp_path / f"{name}.json").write_text(manifest.to_json())
        (tmp_path / f"{name}.onnx").write_bytes(content)

    eye, lens = examine_model_files(tmp_path)
    detector, canary, likeness = examine_models(tmp_path, "eye", "ear@2", "eye")

    assert eye.ok
    for fact in ("eye@7", "MIT", "1 class", "here"):
        assert fact in eye.text
    assert not lens.ok
    assert "SHA-256 differs" in lens.text
    assert hashlib.sha256(b"another").hexdigest() in lens.remedy
    assert not detector.ok  # its files are as its manifest says, and no network
    assert "eye@7" in detector.text
    assert "ONNX Runtime" in detector.text
    assert (canary.ok, canary.name) == (False, "canary")
    assert "eye, lens" in canary.remedy  # those that are there
    assert (likeness.ok, likeness.name) == (False, "likeness")
    assert "'ssdlite'" in likeness.text
    assert likeness.remedy


def test_doctor_shows_the_caption_model_and_warns_without_encryption() -> None:
    off = examine_llm(LlmSettings())
    assert off.ok
    assert "llm.base_url" in off.text  # what turns them on
    key = "sk-nobody-may-see-this"
    there = LlmSettings(base_url="https://models.example/v1", model="eye-1", api_key=key)
    safe = examine_llm(there)
    assert safe.ok
    for fact in ("eye-1", "models.example", "500"):
        assert fact in safe.text
    assert "unencrypted" not in safe.text
    bare = examine_llm(there.model_copy(update={"base_url": "http://10.0.0.7:8080/v1"}))
    assert not bare.ok
    assert "10.0.0.7:8080" in bare.text
    assert "unencrypted" in bare.text
    assert key not in f"{safe} {bare}"


def test_doctor_shows_the_model_for_questions() -> None:
    there = LlmSettings(base_url="https://models.example/v1", model="m-1")
    shown = examine_answers(there).text
    for fact in ("m-1", "models.example", "30000 tokens", "8 pictures"):
        assert fact in shown
    silent = there.model_copy(update={"tokens_per_question": 0})
    for alone in (LlmSettings(), silent):
        assert "built-in" in examine_answers(alone).text
        assert "models.example" not in examine_answers(alone).text


def test_doctor_reports_a_damaged_manifest(tmp_path: Path) -> None:
    (tmp_path / "eye.json").write_text('{"name": "eye", "version": 5}')
    [one], [named] = examine_model_files(tmp_path), examine_models(tmp_path, "eye")
    assert (one.ok, named.ok) == (False, False)
    assert "file is missing" in one.text
    assert one.remedy
    assert named.remedy


def test_address_of_the_running_server_is_checked_in_place_of_the_setting(tmp_path: Path) -> None:
    installation = Installation(DataDir(tmp_path), Settings())
    runs(tmp_path, 8123, updated_s=time.time())
    assert own_address(installation) == "127.0.0.1:8123"
    runs(tmp_path, 8123, updated_s=time.time(), state="stopped")
    assert own_address(installation) == installation.settings.http.listen


def test_commands_say_that_a_running_machine_lacks_the_api(tmp_path: Path) -> None:
    runs(tmp_path, 8123, updated_s=time.time())
    DataDir(tmp_path).api_address.unlink()
    with pytest.raises(ConfigError, match="without the role api"):
        ApiClient.from_options(None, None, tmp_path)
