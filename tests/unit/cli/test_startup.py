"""Checks and stages of `kilocam up`."""

import socket
from pathlib import Path

import pytest

from kilocam.cameras.exchange.assignment_file import (
    AssignedCamera,
    read_assignment,
    write_assignment,
)
from kilocam.cli.commands.demo import simulator_child
from kilocam.cli.commands.up import parse_roles
from kilocam.cli.startup import ROLES, Startup, check_cameras, choose_address, listen_address
from kilocam.core import ConfigError
from kilocam.core.data_dir import DataDir
from kilocam.core.settings import CameraSettings, Settings, StreamSettings
from kilocam.fleet import AddressCipher
from kilocam.run.engines.postgres import EmbeddedPostgres
from kilocam.run.installation.installation import RECORDER_NAME, Installation
from kilocam.run.supervisor.child_spec import ChildSpec, RoleChild


def test_http_addresses_are_parsed() -> None:
    assert listen_address("127.0.0.1:8000") == ("127.0.0.1", 8000)
    assert listen_address("[::1]:80") == ("::1", 80)
    for bad in ("8000", "host:", "host:99999", ":8000"):
        with pytest.raises(ConfigError, match=r"127\.0\.0\.1:8000"):
            listen_address(bad)


def test_port_in_use_is_reported() -> None:
    with socket.socket() as other:
        other.bind(("127.0.0.1", 0))
        other.listen()
        port = other.getsockname()[1]
        with pytest.raises(ConfigError, match=f":{port}: Address already in use.*--http"):
            choose_address("127.0.0.1", port)


@pytest.mark.parametrize("host", ["no-such-host.invalid", "192.0.2.1"])
def test_address_of_another_machine_is_reported(host: str) -> None:
    with pytest.raises(ConfigError, match=f"{host}:8000"):
        choose_address(host, 8000)


def test_camera_with_an_invalid_address_is_refused_before_the_start() -> None:
    good = CameraSettings(id="yard", url="rtsp://cam/1")
    check_cameras(Settings(camera=[good]))
    bad = CameraSettings(id="gate", url="ftp://u:secret@cam/1")
    with pytest.raises(ConfigError, match=r"camera 'gate'.+rtsp://") as caught:
        check_cameras(Settings(camera=[good, bad]))
    assert "secret" not in str(caught.value)


def test_port_zero_becomes_a_free_port() -> None:
    assert choose_address("127.0.0.1", 0)[1] > 0


def test_unknown_role_is_named() -> None:
    assert parse_roles("recorder, api") == ("recorder", "api")
    with pytest.raises(ConfigError, match=r"'cook'.*recorder"):
        parse_roles("recorder,cook")
    with pytest.raises(ConfigError, match="--roles"):
        parse_roles(",")


def declared(folder: Path, *cameras: str) -> list[str]:
    """Assigned cameras after a start with these cameras in the settings file."""
    data = DataDir(folder)
    data.open()
    settings = Settings(camera=[CameraSettings(id=c, url=f"rtsp://host/{c}") for c in cameras])
    installation = Installation(data, settings)
    Startup(installation, ("127.0.0.1", 0), ["recorder"], print)._assign_declared_cameras()
    found = read_assignment(data.assignment(RECORDER_NAME), AddressCipher(installation.keyring))
    return sorted(camera.camera for camera in found)


def test_camera_removed_from_the_file_is_not_recorded_without_control(
    tmp_path: Path,
) -> None:
    assert declared(tmp_path, "gate", "yard") == ["gate", "yard"]
    assert declared(tmp_path, "gate") == ["gate"]
    assert declared(tmp_path) == []


def test_cameras_of_the_api_are_recorded_without_a_database(tmp_path: Path) -> None:
    declared(tmp_path, "gate")
    data = DataDir(tmp_path)
    seal = AddressCipher(Installation(data, Settings()).keyring)
    own = AssignedCamera(tenant="default", camera="attic", url="rtsp://host/attic", keep_us=7)
    write_assignment(data.assignment(RECORDER_NAME), [own], seal)
    assert declared(tmp_path, "gate") == ["attic", "gate"]


def test_declared_cameras_are_recorded_after_the_key_file_was_lost(
    tmp_path: Path, caplog: pytest.LogCaptureFixture
) -> None:
    declared(tmp_path, "gate")
    data = DataDir(tmp_path)
    seal = AddressCipher(Installation(data, Settings()).keyring)
    own = AssignedCamera(tenant="default", camera="attic", url="rtsp://host/attic", keep_us=7)
    write_assignment(data.assignment(RECORDER_NAME), [own], seal)
    data.keys.unlink()
    data.postgres.mkdir()
    assert Startup(Installation(data, Settings()), ("127.0.0.1", 0), ["recorder"], print)._prepare()
    assert f"kilocam rekey --data {tmp_path}" in caplog.text
    assert declared(tmp_path, "gate") == ["gate"]
    assert "default/attic" in caplog.text


def boot(folder: Path, *beside: ChildSpec) -> list[list[str]]:
    return [[child.name for child in stage] for stage in stages(folder, *beside)]


def stages(folder: Path, *beside: ChildSpec) -> list[list[ChildSpec]]:
    data = DataDir(folder)
    data.open()
    up = Startup(
        Installation(data, Settings()), ("127.0.0.1", 0), ROLES, print, extra_children=beside
    )
    return [stage for stage in up._stages(up._installation) if stage]


def test_children_get_the_folder_of_models(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("KILOCAM_CACHE", "/elsewhere")
    roles = [each for stage in stages(tmp_path) for each in stage if isinstance(each, RoleChild)]
    env = {each.name: each.env for each in roles}
    assert env["analyst-0"] == {"KILOCAM_CACHE": "/elsewhere"}
    assert env["api-0"] == {"KILOCAM_CACHE": "/elsewhere", "MALLOC_ARENA_MAX": "1"}


def test_recorders_start_before_everything_else(tmp_path: Path) -> None:
    assert boot(tmp_path) == [
        ["recorder-0"],
        ["nats", "postgres"],
        ["analyst-0"],
        ["control-0"],
        ["onvif-0"],
        ["api-0"],
        ["streams-0"],
    ]


def test_output_process_starts_only_with_a_configured_output(tmp_path: Path) -> None:
    data = DataDir(tmp_path)
    data.open()
    stream = StreamSettings(name="files", kind="parquet", path="/files")
    up = Startup(
        Installation(data, Settings(stream=[stream])),
        ("127.0.0.1", 0),
        ["control", "streams"],
        print,
    )
    assert [c.name for stage in up._stages(up._installation) for c in stage][-1] == "streams-0"
    alone = Startup(
        Installation(data, Settings(stream=[stream])), ("127.0.0.1", 0), ["control"], print
    )
    assert "streams-0" not in [
        c.name for stage in alone._stages(alone._installation) for c in stage
    ]


def test_simulated_cameras_start_before_the_recorder(tmp_path: Path) -> None:
    cameras = simulator_child(4, 8554, tmp_path)
    assert cameras.limits.boot_wait_s >= 60
    assert boot(tmp_path, cameras)[:2] == [["simulator", "nats", "postgres"], ["recorder-0"]]


def test_stages_are_planned_without_an_installed_database(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("kilocam.run.engines.postgres.find_spec", lambda _: None)
    engine = EmbeddedPostgres(tmp_path / "postgres", "password")
    assert engine.child(tmp_path / "log").name == "postgres"
    with pytest.raises(ConfigError, match="not installed"):
        engine.prepare(tmp_path / "log")
