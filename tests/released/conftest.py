"""A Kilocam that runs on stored data of an earlier release."""

import os
import tarfile
from pathlib import Path

import pytest
from tests.fakes.postgres import open_directory
from tests.released.server import running

from kilocam.engines.service_user import find_service_user


@pytest.fixture(scope="module")
def server():
    with open_directory() as folder:
        with tarfile.open(Path(__file__).with_name("data.tar.xz")) as archive:
            archive.extraction_filter = getattr(tarfile, "tar_filter", None)  # keeps modes
            archive.extractall(folder)
        database = folder / "data" / "postgres"
        account = find_service_user(database)
        for path in (database, *database.rglob("*")):
            os.chown(path, account.uid, account.gid, follow_symlinks=False)
        with running(folder / "data", folder / "kilocam.toml") as started:
            yield started
