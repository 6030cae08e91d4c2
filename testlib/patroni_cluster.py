"""Three Postgres servers under Patroni with one etcd, all on the loopback interface.

Patroni and etcd are Debian's. Postgres is the one that Kilocam brings, because it has pgvector.
"""

import json
import secrets
import shutil
import signal
import subprocess
from contextlib import ExitStack, suppress
from pathlib import Path

from testlib.http_calls import urlopen
from testlib.ports import free_ports
from testlib.process_tree import process_family, signal_processes
from testlib.recorder_harness import wait_until

from kilocam.run.engines.postgres import EmbeddedPostgres
from kilocam.run.engines.service_user import find_service_user

INSTALL = "apt-get install --no-install-recommends patroni python3-etcd etcd-server nftables"
LEADER_TTL_S = 20
"""Patroni promotes a standby when the primary has been silent for so long."""


def missing_programs() -> list[str]:
    """Those that `INSTALL` brings and this machine lacks."""
    return [name for name in ("patroni", "etcd", "nft") if shutil.which(name) is None]


class PatroniCluster:
    """Starts the servers; they end with `stack`. The caller is in a network namespace."""

    def __init__(self, folder: Path, stack: ExitStack) -> None:
        self._folder, self._stack = folder / "patroni", stack
        self._user = find_service_user(self._folder)
        self._folder.mkdir()
        shutil.chown(self._folder, self._user.uid, self._user.gid)
        self._password = secrets.token_hex(8)
        self._etcd, peer, *ports = free_ports(8)
        self._postgres, self._rest = ports[:3], ports[3:]
        hosts = ",".join(f"127.0.0.1:{port}" for port in self._postgres)
        self.url = f"postgresql://postgres:{self._password}@{hosts}/kilocam"
        client, peers = f"http://127.0.0.1:{self._etcd}", f"http://127.0.0.1:{peer}"
        self._run(
            "etcd",
            [
                "etcd",
                "--data-dir=etcd",
                f"--listen-client-urls={client}",
                f"--advertise-client-urls={client}",
                f"--listen-peer-urls={peers}",
                f"--initial-advertise-peer-urls={peers}",
                f"--initial-cluster=default={peers}",
            ],
        )
        # The first host of the address becomes the primary: its death is the hardest case.
        self._nodes = [self._start_node(0)]
        wait_until(lambda: self.roles().get(0) == "leader", 120, "a primary")
        self._nodes += [self._start_node(1), self._start_node(2)]
        wait_until(lambda: "sync_standby" in self.roles().values(), 120, "a synchronous standby")
        wait_until(lambda: len(self.roles()) == 3, 120, "two standbys")

    def _run(self, name: str, argv: list[str]) -> subprocess.Popen[bytes]:
        with (self._folder / f"{name}.log").open("ab") as log:
            running = subprocess.Popen(
                argv,
                cwd=self._folder,
                user=self._user.uid,
                group=self._user.gid,
                extra_groups=(),
                env={"PATH": "/usr/bin:/bin", "HOME": str(self._folder), "LANG": "C.UTF-8"},
                stdout=log,
                stderr=log,
            )
        self._stack.callback(self._kill, name, running)
        return running

    def _kill(self, name: str, running: subprocess.Popen[bytes]) -> None:
        if running.poll() is None:
            signal_processes([running.pid, *process_family(running.pid)], signal.SIGKILL)
            running.wait()
        with suppress(OSError):  # Patroni detaches Postgres from itself
            file = self._folder / name / "postmaster.pid"
            postmaster = int(file.read_text().split()[0])
            file.unlink()
            signal_processes([postmaster, *process_family(postmaster)], signal.SIGKILL)

    def _start_node(self, number: int) -> subprocess.Popen[bytes]:
        name = f"node{number}"
        address, rest = f"127.0.0.1:{self._postgres[number]}", f"127.0.0.1:{self._rest[number]}"
        shared = {
            "ttl": LEADER_TTL_S,
            "loop_wait": 2,
            "retry_timeout": 8,
            "synchronous_mode": True,
            "synchronous_mode_strict": True,
        }
        config = {
            "scope": "kilocam",
            "name": name,
            "restapi": {"listen": rest, "connect_address": rest},
            "etcd3": {"hosts": [f"127.0.0.1:{self._etcd}"]},
            "watchdog": {"mode": "off"},
            "bootstrap": {"dcs": shared, "initdb": [{"encoding": "UTF8"}, "no-sync"]},
            "postgresql": {
                "listen": address,
                "connect_address": address,
                "data_dir": str(self._folder / name),
                "pgpass": str(self._folder / f"{name}.pass"),
                "bin_dir": str(EmbeddedPostgres(self._folder, "")._binaries),
                "basebackup": [{"checkpoint": "fast"}, "no-sync"],
                "parameters": {"unix_socket_directories": "", "shared_buffers": "32MB"},
                "pg_hba": [
                    f"host {each} all 127.0.0.1/32 scram-sha-256" for each in ("all", "replication")
                ],
                "authentication": {
                    "superuser": {"username": "postgres", "password": self._password},
                    "replication": {"username": "replicator", "password": self._password},
                },
            },
        }
        (self._folder / f"{name}.yml").write_text(json.dumps(config))
        return self._run(name, ["patroni", f"{name}.yml"])

    def roles(self) -> dict[int, str]:
        """The role of each running server: `leader`, `sync_standby` or `replica`."""
        for port in self._rest:
            with suppress(OSError), urlopen(f"http://127.0.0.1:{port}/cluster", timeout=5) as page:
                return {
                    int(each["name"][-1]): each["role"]
                    for each in json.load(page)["members"]
                    if each["state"] in ("running", "streaming")
                }
        return {}

    def power_off(self, number: int) -> None:
        """Like a machine that loses power: it closes no connection, and refuses none."""
        port = self._postgres[number]
        rules = f"""table ip off{number} {{ chain in {{ type filter hook input priority 0;
            tcp dport {port} drop; tcp sport {port} drop; }}; }}"""
        subprocess.run(["nft", "-f", "-"], input=rules.encode(), check=True)
        self._kill(f"node{number}", self._nodes[number])

    def logs(self) -> str:
        """The end of each log."""
        files = sorted(self._folder.glob("*.log"))
        return "\n".join(f"-- {file.name}\n{file.read_text()[-1500:]}" for file in files)
