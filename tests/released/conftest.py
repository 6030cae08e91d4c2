"""A Kilocam that runs on the stored data of each earlier release."""

import os
import tarfile
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from pathlib import Path

import pytest
from testlib.postgres import open_directory
from testlib.s3 import S3Server
from tests.released.make_data import STORE_SETTINGS, folder_settings
from tests.released.server import running

from kilocam.recording.object_store import open_bucket
from kilocam.recording.object_store.folder_bucket import MARK
from kilocam.run.engines.service_user import find_service_user

_FOLDERS = (file.parent for file in Path(__file__).parent.glob("*/data.tar.xz"))
RELEASES = sorted(_FOLDERS, key=lambda folder: ("." in folder.name, folder.name))
"""Those that are named by their commit come first: the oldest needs no object store."""


@pytest.fixture(scope="module", params=RELEASES, ids=lambda folder: folder.name)
def release(request):
    """The folder with the files of a release."""
    return request.param


@pytest.fixture(scope="module")
def store(tmp_path_factory):
    """The settings of an object store, as a future: it starts while the first release is tested."""
    with closing(S3Server(tmp_path_factory.mktemp("s3"))) as s3, ThreadPoolExecutor(1) as thread:

        def start():
            s3.start()
            return s3.settings()

        yield thread.submit(start)


@pytest.fixture(scope="module")
def folder(release, store):
    """The release's data and settings, unpacked."""
    with open_directory() as folder:
        with tarfile.open(release / "data.tar.xz") as archive:
            archive.extraction_filter = getattr(tarfile, "tar_filter", None)  # keeps modes
            archive.extractall(folder)
        database = folder / "data" / "postgres"
        account = find_service_user(database)
        for path in (database, *database.rglob("*")):
            os.chown(path, account.uid, account.gid, follow_symlinks=False)
        config = folder / "kilocam.toml"
        config.write_text(config.read_text().replace(STORE_SETTINGS, _open_store(folder, store)))
        _switch_off_health(config)
        yield folder


@pytest.fixture(scope="module")
def server(folder):
    with running(folder / "data", folder / "kilocam.toml") as started:
        yield started


def _switch_off_health(config):
    """The cameras are gone: after 30 s each would get a new `offline` event in the stored time."""
    config.write_text(config.read_text().replace("[[camera]]\n", "[[camera]]\nhealth = false\n"))


def _open_store(folder, s3):
    """The lines of `[storage]` for the release's objects. Before 0.5.0, they were in S3."""
    objects = folder / "store"
    if not objects.exists():
        return ""
    if (objects / MARK).exists():
        return folder_settings(objects)
    storage = s3.result()
    bucket, values = open_bucket(storage), storage.model_dump()
    for file in objects.rglob("*"):
        if file.is_file():
            bucket.put(str(file.relative_to(objects)), file.read_bytes())
    names = "cold", "cold_access_key", "cold_secret_key"
    return "".join(f'{name} = "{values[name]}"\n' for name in names)
