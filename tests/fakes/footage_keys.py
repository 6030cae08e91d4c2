"""The keys of footage of a machine, in a folder of the test."""

from itertools import count
from pathlib import Path

from kilocam.fleet import FootageKeys, Keyring
from kilocam.recording.log import RecordCipher


def footage_keys(folder: Path, keyring: Keyring | None = None) -> FootageKeys:
    """Keys in `folder / "footage-keys"`; a fast clock makes them read their files at every use."""
    folder.mkdir(exist_ok=True)
    opened = keyring or Keyring.open(folder / "keys.json")
    return FootageKeys(folder / "footage-keys", lambda: opened, count(0, 10).__next__)


def record_cipher(folder: Path) -> RecordCipher:
    return RecordCipher(footage_keys(folder), encrypts=True)
