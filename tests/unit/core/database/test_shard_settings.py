"""The tables `[[database.shard]]`."""

import pytest

from kilocam.cli.settings_check import check_settings
from kilocam.core import ConfigError
from kilocam.core.data_dir import DataDir
from kilocam.core.settings import load_settings
from kilocam.run.installation.installation import Installation

URL = "postgresql://kilocam:secret@db.invalid/kilocam"


def load(tmp_path, table):
    file = tmp_path / "kilocam.toml"
    file.write_text(f'[database]\nurl = "{URL}"\n[[database.shard]]\n{table}')
    return load_settings(file)


def test_address_from_the_environment_reaches_child_processes(tmp_path, monkeypatch):
    monkeypatch.setenv("KILOCAM_SHARD_EU_1_URL", URL + "2")
    settings = load(tmp_path, 'name = "eu-1"\nopen = false\nmax_bytes = "5GB"')
    monkeypatch.undo()
    _, shard = Installation.from_json(Installation(DataDir(tmp_path), settings).to_json()).shards
    assert (shard.url, shard.is_open, shard.max_bytes) == (URL + "2", False, 5_000_000_000)
    assert "secret" not in repr(shard)


@pytest.mark.parametrize(
    ("table", "words"),
    [
        ('name = "a"', "url is missing"),
        (f'name = "home"\nurl = "{URL}"', "called 'home'"),
        (f'name = "a"\nurl = "{URL}"\nopn = true', "did you mean 'open'"),
        ('name = "a"\nurl = "postgresql://u:secret/@h/n"', "url of database shard 'a'"),
    ],
)
def test_wrong_shard_is_refused(tmp_path, table, words):
    with pytest.raises(ConfigError, match=words) as raised:
        check_settings(load(tmp_path, table))
    assert "secret" not in str(raised.value)
