"""Garage and MinIO on loopback, with the methods of `S3Server` that start and kill a store."""

import os
import secrets
import subprocess
import sys
from contextlib import suppress
from pathlib import Path

from testlib.ports import free_port
from testlib.recorder_harness import wait_until
from testlib.requirements import find_program, require
from testlib.s3 import BUCKET, DIE_WITH_PARENT

from kilocam.core.settings import StorageSettings
from kilocam.recording.object_store import ObjectStoreError, open_bucket

PROGRAMS = ("garage", "minio")
_GARAGE = """metadata_dir = "meta"
data_dir = "data"
db_engine = "sqlite"
replication_factor = 1
rpc_bind_addr = "127.0.0.1:{rpc}"
rpc_public_addr = "127.0.0.1:{rpc}"
rpc_secret = "{secret}"
[s3_api]
s3_region = "us-east-1"
api_bind_addr = "127.0.0.1:{port}"
"""


class S3Program:
    """One server with one bucket."""

    def __init__(self, name: str, folder: Path) -> None:
        self._name, self._folder, self.port = name, folder, free_port()
        require(name)
        self._program = find_program(name)
        self._process: subprocess.Popen[bytes] | None = None
        self._needs_set_up = name == "garage"
        self.storage = StorageSettings(
            cold=f"s3://{BUCKET}/kilocam?endpoint=http://127.0.0.1:{self.port}",
            cold_access_key=f"GK{secrets.token_hex(12)}",
            cold_secret_key=secrets.token_hex(32),
        )
        (folder / "data" / (BUCKET if name == "minio" else "")).mkdir(parents=True)
        if name == "garage":
            text = _GARAGE.format(rpc=free_port(), port=self.port, secret=secrets.token_hex(32))
            (folder / "garage.toml").write_text(text)

    def toml(self) -> str:
        """The section of a settings file."""
        keys = ("cold", "cold_access_key", "cold_secret_key")
        return "[storage]\n" + "".join(f'{k} = "{getattr(self.storage, k)}"\n' for k in keys)

    def start(self) -> None:
        """Start, or start again with the same files; returns when objects are stored."""
        words = ["-c", "garage.toml", "server"]
        if self._name == "minio":
            words = [
                "server",
                "data",
                "--address",
                f"127.0.0.1:{self.port}",
                "--certs-dir",
                "certs",
            ]
        environment = {
            **os.environ,
            "MINIO_ROOT_USER": self.storage.cold_access_key,
            "MINIO_ROOT_PASSWORD": self.storage.cold_secret_key,
            "MINIO_BROWSER": "off",
            "MINIO_UPDATE": "off",
        }
        with (self._folder / "server.log").open("ab") as log:
            self._process = subprocess.Popen(
                [sys.executable, "-c", DIE_WITH_PARENT, self._program, *words],
                stdout=log,
                stderr=log,
                cwd=self._folder,
                env=environment,
            )
        if self._needs_set_up:
            self._set_up_garage()
            self._needs_set_up = False
        wait_until(self._stores, 120, self._name)

    def kill(self) -> None:
        if self._process is not None:
            self._process.kill()
            self._process.wait()
            self._process = None

    def _stores(self) -> bool:
        with suppress(ObjectStoreError):
            open_bucket(self.storage, retries=0).put("probe", b"probe")
            return True
        return False

    def _set_up_garage(self) -> None:
        def garage(*words: str, check: bool = True) -> subprocess.CompletedProcess[str]:
            argv = [self._program, "-c", "garage.toml", *words]
            return subprocess.run(
                argv, cwd=self._folder, capture_output=True, text=True, check=check
            )

        wait_until(lambda: garage("status", check=False).returncode == 0, 120, "Garage")
        node = garage("node", "id", "-q").stdout.partition("@")[0]
        key = self.storage.cold_access_key
        garage("layout", "assign", "-z", "here", "-c", "10G", node)
        garage("layout", "apply", "--version", "1")
        garage("bucket", "create", BUCKET)
        garage("key", "import", "--yes", key, self.storage.cold_secret_key)
        garage("bucket", "allow", "--read", "--write", BUCKET, "--key", key)
