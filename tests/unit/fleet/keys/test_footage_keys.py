"""A machine makes, finds and destroys keys of footage with nothing but its files."""

import base64
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest
from tests.fakes.footage_keys import footage_keys

from kilocam.fleet import DecryptionFailed, KeyFolder, Keyring
from kilocam.fleet.keys.blob_encryption import BLOB_OVERHEAD, decrypt_blob, encrypt_blob


def test_first_key_is_on_disk_encrypted_before_its_use(tmp_path: Path) -> None:
    keys = footage_keys(tmp_path)
    with ThreadPoolExecutor(4) as threads:
        [(key_id, secret)] = set(threads.map(keys.writing_key, ["acme"] * 8))
    [file] = (tmp_path / "footage-keys" / "acme").iterdir()
    assert file.stat().st_mode & 0o077 == 0
    assert base64.b64encode(secret) not in file.read_bytes()
    restarted = footage_keys(tmp_path)
    assert restarted.writing_key("acme") == (key_id, secret)
    assert restarted.writing_key("other")[1] != secret
    assert restarted.find("other", key_id) is None


def test_key_does_not_follow_from_the_key_file(tmp_path: Path) -> None:
    keyring = Keyring.open(tmp_path / "keys.json")
    one, other = (footage_keys(tmp_path / name, keyring) for name in "ab")
    key_id, secret = one.writing_key("acme")
    assert other.writing_key("acme")[1] != secret
    assert other.find("acme", key_id) is None
    assert "not on this machine" in other.why_missing("acme", key_id)


def test_erasure_leaves_no_key_and_stores_no_new_one(tmp_path: Path) -> None:
    keys, folder = footage_keys(tmp_path), KeyFolder(tmp_path / "footage-keys")
    key_id, secret = keys.writing_key("acme")
    assert keys.find("acme", key_id) == secret
    folder.erase("acme")
    assert keys.find("acme", key_id) is None
    assert "erased" in keys.why_missing("acme", key_id)
    assert footage_keys(tmp_path).writing_key("acme")[1] != secret
    assert [file.name for file in (folder.path / "acme").iterdir()] == ["erased"]


def test_recording_gets_a_new_key_after_the_key_file_was_lost(tmp_path: Path) -> None:
    key_id, _ = footage_keys(tmp_path).writing_key("acme")
    keys = footage_keys(tmp_path, Keyring.open(tmp_path / "new.json"))
    assert keys.writing_key("acme")[0] != key_id
    assert keys.find("acme", key_id) is None
    assert "key file" in keys.why_missing("acme", key_id)


def test_key_that_cannot_be_stored_is_used_and_stored_later(
    tmp_path: Path, caplog: pytest.LogCaptureFixture
) -> None:
    (tmp_path / "footage-keys").touch()  # in the way of the folder
    keys = footage_keys(tmp_path)
    key_id, secret = keys.writing_key("acme")
    assert "cannot be stored" in caplog.text
    assert keys.find("acme", key_id) == secret
    (tmp_path / "footage-keys").unlink()
    deadline = time.monotonic() + 60
    while footage_keys(tmp_path).find("acme", key_id) != secret:
        assert time.monotonic() < deadline
        time.sleep(0.1)


def test_blob_decrypts_only_unchanged_under_its_name_and_tenant(tmp_path: Path) -> None:
    keys = footage_keys(tmp_path)
    blob = encrypt_blob(keys, "acme", "clip/0", b"a picture")
    assert len(blob) == len(b"a picture") + BLOB_OVERHEAD
    assert decrypt_blob(keys, "acme", "clip/0", blob) == b"a picture"
    wrong = [("acme", "clip/1", blob), ("other", "clip/0", blob)]
    for at in range(len(blob)):
        changed = blob[:at] + bytes([blob[at] ^ 1]) + blob[at + 1 :]
        wrong += [("acme", "clip/0", blob[:at]), ("acme", "clip/0", changed)]
    for tenant, name, stored in wrong:
        with pytest.raises(DecryptionFailed):
            decrypt_blob(keys, tenant, name, stored)
