"""The key file."""

import re
from pathlib import Path

import pytest

from kilocam.core import ConfigError
from kilocam.fleet import Keyring, KeyUse


def test_key_file_is_created_once_with_mode_600(tmp_path: Path) -> None:
    path = tmp_path / "keys.json"
    first, second = Keyring.open(path), Keyring.open(path)
    assert path.stat().st_mode & 0o777 == 0o600
    for use in KeyUse:
        assert first.newest(use) == second.newest(use)
        assert first.find(use, first.newest(use).id) == first.newest(use)
    assert len({first.newest(use).secret for use in KeyUse}) == len(KeyUse)


def test_repr_of_a_key_has_no_secret(tmp_path: Path) -> None:
    key = Keyring.open(tmp_path / "keys.json").newest(KeyUse.CAMERA)
    assert repr(key.secret) not in repr(key)


def test_missing_key_is_added_to_an_older_file(tmp_path: Path) -> None:
    path = tmp_path / "keys.json"
    camera = Keyring.open(path).newest(KeyUse.CAMERA)
    text = path.read_text().replace('"session"', '"camera"')
    path.write_text(text)
    again = Keyring.open(path)
    assert again.find(KeyUse.CAMERA, camera.id) == camera
    assert again.newest(KeyUse.CAMERA) != camera
    assert again.newest(KeyUse.SESSION)


def test_file_readable_by_others_is_refused(tmp_path: Path) -> None:
    path = tmp_path / "keys.json"
    Keyring.open(path)
    path.chmod(0o640)
    with pytest.raises(ConfigError, match=re.escape(f"chmod 600 {path}`")):
        Keyring.open(path)


@pytest.mark.parametrize(
    "text", ["", "nonsense", "[]", "{}", '{"version": 1, "keys": [{"id": "x"}]}', "\x00",
             '{"version": 1, "keys": [{"id": "x", "use": "camera", "secret": "!"}]}',
             '{"version": 1, "keys": [{"id": "x", "use": "other", "secret": "AAAA"}]}'],
)  # fmt: skip
def test_invalid_file_is_refused_and_not_changed(tmp_path: Path, text: str) -> None:
    path = tmp_path / "keys.json"
    path.write_text(text)
    path.chmod(0o600)
    with pytest.raises(ConfigError, match=f"{re.escape(str(path))}.*backup"):
        Keyring.open(path)
    assert path.read_text() == text


def test_file_of_a_newer_version_is_refused(tmp_path: Path) -> None:
    path = tmp_path / "keys.json"
    path.write_text('{"version": 2, "keys": []}')
    path.chmod(0o600)
    with pytest.raises(ConfigError, match="version 2"):
        Keyring.open(path)


def test_key_of_wrong_length_is_refused(tmp_path: Path) -> None:
    path = tmp_path / "keys.json"
    path.write_text('{"version": 1, "keys": [{"id": "x", "use": "camera", "secret": "AAAA"}]}')
    path.chmod(0o600)
    with pytest.raises(ConfigError, match="32 bytes"):
        Keyring.open(path)


def test_error_names_a_missing_directory(tmp_path: Path) -> None:
    path = tmp_path / "missing" / "keys.json"
    with pytest.raises(ConfigError, match=rf"{re.escape(str(path))}.*security\.key_file"):
        Keyring.open(path)


def test_mounted_secret_opens_without_a_lock(tmp_path: Path, monkeypatch) -> None:
    made = Keyring.open(tmp_path / "keys.json")
    (tmp_path / "keys.json").chmod(0o440)
    link = tmp_path / "mount" / "keys.json"
    link.parent.mkdir()
    link.symlink_to(tmp_path / "keys.json")
    with pytest.raises(ConfigError, match="others"):
        Keyring.open(link)
    if link.stat().st_uid == 0:  # only root can make a file as Kubernetes does
        monkeypatch.setattr("os.geteuid", lambda: 1000)
    else:
        link.chmod(0o400)
    assert Keyring.open(link).newest(KeyUse.CAMERA) == made.newest(KeyUse.CAMERA)
    assert list(link.parent.iterdir()) == [link]
