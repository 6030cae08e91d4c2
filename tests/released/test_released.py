"""Public names stay, and the stored data of every release opens."""

import json

import pytest
from tests.released.stored import describe, describe_access, describe_additions, describe_settings
from tests.released.surface import (
    FILE,
    describe_code,
    describe_processes,
    example_imports,
    losses,
)
from tools import schema

from kilocam.core.data_dir import DataDir
from kilocam.core.settings import Settings
from kilocam.run.installation.installation import Installation


@pytest.fixture(scope="module")
def code_surface():
    """Filled by the first test that has a server."""
    return {}


def test_nothing_public_disappears_or_changes_its_type(server, code_surface):
    recorded = json.loads(FILE.read_text())
    if not code_surface:
        code_surface.update(describe_code(server))
    present = code_surface | describe_processes(server, recorded["metrics"])
    assert [*losses(recorded, present)] == []


def test_imports_of_the_examples_are_guarded():
    assert set() < example_imports() <= json.loads(FILE.read_text())["imports"].keys()


def test_losses_are_noticed():
    old = {
        "http": {
            "GET /a": {
                "sent": {"query limit": ["integer"]},
                "required": [],
                "given": {"id": ["string"]},
            },
            "GET /b": {"sent": {}, "required": [], "given": {}},
        }
    }
    new = {
        "http": {
            "GET /a": {
                "sent": {"query limit": ["string"]},
                "required": ["query x"],
                "given": {"id": ["integer"]},
            }
        }
    }
    assert len([*losses(old, new)]) == 4
    assert [*losses(old, old)] == []


def differences(old, new, path=""):
    """Names what differs, which pytest's own report cuts off."""
    if isinstance(old, dict) and isinstance(new, dict):
        for name in sorted(old.keys() | new.keys()):
            yield from differences(old.get(name), new.get(name), f"{path}/{name}")
    elif old != new:
        yield f"{path}: stored {old}, found {new}"


def test_stored_data_of_an_earlier_release_is_complete_and_plays(release, server):
    stored = json.loads((release / "data.json").read_text())
    found = describe(server, stored["start"], stored["end"])
    assert found == stored["tenants"], "\n".join(differences(stored["tenants"], found))
    if "access" in stored:  # the first release had no users and cases
        assert describe_access(server, stored["secrets"]) == stored["access"]
    if "additions" in stored:
        assert describe_additions(server) == stored["additions"]
    if "settings" in stored:
        assert describe_settings(server) == stored["settings"]


@pytest.mark.usefixtures("server")
def test_upgraded_database_has_the_schema_of_a_new_one(folder):
    url = Installation(DataDir(folder / "data"), Settings()).database_url
    assert schema.describe_schema(url) == schema.FILE.read_text(encoding="utf-8")
