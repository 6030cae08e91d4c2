"""Backup and restore of the embedded database while it runs.

`pg_basebackup` copies the files and all changes that are made meanwhile. A server started on the
copy applies these changes first, so it has the state of the end of the backup.
"""

import asyncio
import gzip
import hashlib
import json
import shutil
import subprocess
import tarfile
import time
import zlib
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

from kilocam.core import KilocamError
from kilocam.core.database import DatabaseUnavailable
from kilocam.core.machine.process_progress import ProgressDeadline
from kilocam.run.engines.postgres import EmbeddedPostgres

_FILES, _CHANGES = "base.tar.gz", "pg_wal.tar.gz"
_READ_BYTES = 1 << 20
_START_S = 120.0
_STOP_S = 60.0


def back_up_database(engine: EmbeddedPostgres, into: Path) -> None:
    """Copy the database of a running server into the new folder `into`.

    Raises:
        KilocamError: the server does not answer, or the disk is full.
    """
    copied = engine.run_client(
        "pg_basebackup",
        "--pgdata",
        str(into),
        "--format=tar",
        "--wal-method=stream",
        # The fastest level: higher ones would take longer than copying.
        "--compress=client-gzip:1",
        "--checkpoint=fast",
        "--manifest-checksums=SHA256",
        "--no-password",
    )
    if copied.returncode != 0:
        errors = copied.stderr.strip().splitlines() or [f"exit status {copied.returncode}"]
        raise KilocamError(f"the database could not be copied to {into}: {errors[-1]}")


def verify_database(source: Path) -> None:
    """Read a backup to its end, and compare it with the list of files that the server has sent.

    Raises:
        KilocamError: the backup is damaged.
    """
    try:
        listed = json.loads((source / "backup_manifest").read_bytes())["Files"]
        found = _read_archive(source / _FILES)
        for each in listed:
            size, checksum = found.get(each["Path"], (None, ""))
            has_checksum = each.get("Checksum-Algorithm") == "SHA256"
            if size != each["Size"] or (has_checksum and checksum != each["Checksum"]):
                raise tarfile.TarError(f"{each['Path']} is missing or has changed")
        if not any(size for size, _ in _read_archive(source / _CHANGES).values()):
            raise tarfile.TarError(f"{_CHANGES} is empty")
    except (OSError, EOFError, ValueError, KeyError, zlib.error, tarfile.TarError) as error:
        raise KilocamError(
            f"the database in {source} is damaged ({error}): check its disk, and use another backup"
        ) from None


def _read_archive(archive: Path) -> dict[str, tuple[int, str]]:
    """Size and SHA-256 of each file. gzip checks its own sum only at the end of the stream."""
    found = {}
    with gzip.open(archive) as stream, tarfile.open(fileobj=stream, mode="r:") as files:
        for member in files:
            if content := member.isfile() and files.extractfile(member):
                digest = hashlib.sha256()
                while block := content.read(_READ_BYTES):
                    digest.update(block)
                found[str(Path(member.name))] = member.size, digest.hexdigest()
        while stream.read(_READ_BYTES):
            pass
    return found


def restore_database(engine: EmbeddedPostgres, source: Path) -> None:
    """Create the files of a server that has none from a backup.

    Raises:
        KilocamError: the backup is damaged, or the disk is full.
    """

    def unpack(cluster: Path) -> None:
        for archive, folder in ((_FILES, cluster), (_CHANGES, cluster / "pg_wal")):
            unpack_files(source / archive, folder)

    try:
        engine.take_cluster(unpack)
    except (OSError, EOFError, tarfile.TarError) as error:
        raise KilocamError(f"the database of {source} could not be restored: {error}") from None


def unpack_files(archive: Path, folder: Path) -> None:
    """Unpack files and folders; raises `TarError` for all else, and for paths outside `folder`.

    The filters of `tarfile` would accept links.
    """
    with tarfile.open(archive, "r:gz") as files:
        for member in files:
            name = Path(member.name)
            if name.is_absolute() or ".." in name.parts or not (member.isdir() or member.isfile()):
                raise tarfile.TarError(f"{member.name!r} is not a file or folder of the database")
            path = folder / name
            (path if member.isdir() else path.parent).mkdir(parents=True, exist_ok=True)
            if content := files.extractfile(member):
                with path.open("wb") as file:
                    shutil.copyfileobj(content, file)


@contextmanager
def running_database(engine: EmbeddedPostgres, log: Path) -> Iterator[None]:
    """Run the server during a `with` block; the caller holds the lock of the data directory."""
    command = engine.prepare(log)
    with log.open("ab") as output:
        server = subprocess.Popen(
            command.argv,
            user=command.user or None,
            extra_groups=() if command.user else None,
            env=dict(command.env),
            cwd="/",
            stdout=output,
            stderr=output,
        )
    try:
        deadline = ProgressDeadline.of_start(server.pid, _START_S)
        while not _is_ready(engine):
            if server.poll() is not None or deadline.has_passed():
                raise KilocamError(f"the database does not start: see {log}")
            time.sleep(0.1)
        yield
    finally:
        server.send_signal(engine.child(log).stop_signal)
        server.wait(_STOP_S)


def _is_ready(engine: EmbeddedPostgres) -> bool:
    with suppress(DatabaseUnavailable):
        return asyncio.run(engine.probe())
    return False
