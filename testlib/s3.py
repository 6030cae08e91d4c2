"""A real S3-compatible store (SeaweedFS) on loopback that tests can kill and start again."""

import json
import secrets
import socket
import subprocess
import sys
import time
from pathlib import Path

from testlib.ports import free_ports
from testlib.requirements import find_program, require

from kilocam.core.settings import StorageSettings
from kilocam.recording.object_store import ObjectStoreError, open_bucket

BUCKET = "footage"
_PORTS = ("master.port", "volume.port", "filer.port", "s3.port")
_READY_S = 120.0


class S3Server:
    """`weed server` with one bucket, and one user who may use no other."""

    def __init__(self, folder: Path, host: str = "127.0.0.1") -> None:
        """`host` is the address of the S3 port; another one is for network namespaces."""
        self.access_key, self.secret_key = secrets.token_hex(8), secrets.token_hex(16)
        self.log = folder / "weed.log"
        self._folder = folder
        self._host = host
        self._ports: dict[str, int] = {}
        self._process: subprocess.Popen[bytes] | None = None
        (folder / "data").mkdir(parents=True)
        # A new server makes no volume for 15 s, so it gets an empty one: version 3, no replicas.
        (folder / "data" / f"{BUCKET}_1.dat").write_bytes(bytes([3, 0, 0, 0, 0, 0, 0, 0]))
        (folder / "data" / f"{BUCKET}_1.idx").touch()
        keys = {"accessKey": self.access_key, "secretKey": self.secret_key}
        user = {"name": "kilocam", "credentials": [keys], "actions": ["Read", "Write", "List"]}
        (folder / "s3.json").write_text(json.dumps({"identities": [user]}))

    @property
    def port(self) -> int:
        return self._ports["s3.port"]

    @property
    def pid(self) -> int:
        assert self._process is not None
        return self._process.pid

    def url(self, prefix: str = "", *, bucket: str = BUCKET, port: int = 0) -> str:
        """A value for `storage.cold`; by default with a new prefix. `port` is that of a relay."""
        endpoint = f"http://{self._host}:{port or self.port}"
        return f"s3://{bucket}/{prefix or secrets.token_hex(6)}?endpoint={endpoint}"

    def settings(self, prefix: str = "", **others: object) -> StorageSettings:
        """Settings with credentials; by default with a new prefix."""
        keys = {"cold_access_key": self.access_key, "cold_secret_key": self.secret_key}
        return StorageSettings.model_validate({"cold": self.url(prefix), **keys, **others})

    def start(self) -> None:
        """Start, or start again with the same files and ports; returns when objects are stored."""
        is_new = not self._ports
        for _ in range(3):  # another process may take a port before the server does
            if is_new:
                names = [*_PORTS, *(f"{name}.grpc" for name in _PORTS)]
                self._ports = dict(zip(names, free_ports(len(names)), strict=True))
            with self.log.open("ab") as log:
                self._process = subprocess.Popen(
                    self._command(), stdout=log, stderr=log, cwd=self._folder
                )
            if self._wait_ready(is_new):
                return
            self.kill()
        raise RuntimeError(f"SeaweedFS did not start: {self.log.read_text()[-2000:]}")

    def kill(self) -> None:
        assert self._process is not None
        self._process.kill()
        self._process.wait()
        self._process = None
        for name, port in self._ports.items():  # it makes these whatever its options say
            for socket_file in Path("/tmp").glob(f"seaweedfs-{name.split('.')[0]}*-{port}.sock"):
                socket_file.unlink(missing_ok=True)

    def close(self) -> None:
        if self._process is not None:
            self.kill()

    def _command(self) -> list[str]:
        require("seaweedfs")
        program = find_program("weed")
        return [
            *(sys.executable, "-c", DIE_WITH_PARENT, program, "-logtostderr", "server", "-s3"),
            *("-dir=data", "-ip=127.0.0.1", "-ip.bind=127.0.0.1", f"-s3.ip.bind={self._host}"),
            *("-master.telemetry=false", "-master.peers=none", "-master.volumeSizeLimitMB=1024"),
            *("-s3.config=s3.json", "-s3.iam=false", "-s3.port.iceberg=0"),
            *("-volume.max=64", "-volume.minFreeSpace=0"),
            *(f"-{name}={port}" for name, port in self._ports.items()),
        ]

    def _wait_ready(self, is_new: bool) -> bool:
        assert self._process is not None
        bucket = open_bucket(self.settings("ready"), timeout_s=30, retries=0)
        until = time.monotonic() + _READY_S
        while self._process.poll() is None and time.monotonic() < until:
            try:
                if is_new:
                    self._create_bucket()
                else:
                    bucket.get("probe")
                bucket.put("probe", bytes(4096))  # a smaller one would need no volume
            except ObjectStoreError, OSError:
                time.sleep(0.1)
            else:
                return True
        return False

    def _create_bucket(self) -> None:
        """A bucket is a folder of the filer."""
        with socket.create_connection(("127.0.0.1", self._ports["filer.port"]), 10) as filer:
            filer.sendall(f"POST /buckets/{BUCKET}/ HTTP/1.0\r\nContent-Length: 0\r\n\r\n".encode())
            filer.recv(1024)


DIE_WITH_PARENT = (
    "import ctypes, os, sys; ctypes.CDLL(None).prctl(1, 9); os.execvp(sys.argv[1], sys.argv[1:])"
)
"""PR_SET_PDEATHSIG with SIGKILL: a test run that is killed leaves no server."""
