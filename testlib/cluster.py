"""Several machines of one installation on this computer, for measurements and long tests.

    with running_cluster() as cluster:
        cameras = cluster.simulate(30)
        a = cluster.add("a", roles="recorder,control,api", settings=cameras.declared())
        b = cluster.add("b", roles="recorder")
        cluster.wait_settled(30, machines=2)
        b.kill(); b.start(); b.cut(); b.cut(a.address); b.reconnect()
        a.call("GET", "/v1/machines")

Each machine is a `kilocam up` in a network namespace of its own. The calling thread moves into a
namespace too, which has the bridge, Postgres, NATS and the cameras; threads and processes that it
starts later are there as well. So nothing of the computer's network is touched. That needs root.
With `namespaces=False` all machines share the loopback interface, and none can be cut off.
"""

import ctypes
import json
import os
import pickle
import secrets
import shutil
import signal
import subprocess
import sys
import tempfile
from collections.abc import Iterator, Mapping
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path
from typing import Any

from testlib.ports import free_port
from testlib.process_tree import ProcessTree, process_family, signal_processes
from testlib.recorder_harness import SimulatedCameras, camera_id, process, stop, wait_until

from kilocam.cameras.simulate import CameraGroup, SimulatedFleet
from kilocam.cli.api_client import ApiClient, ServerError
from kilocam.core.data_dir import DataDir
from kilocam.core.database import ADMIN
from kilocam.core.settings import load_settings
from kilocam.fleet import Keyring
from kilocam.media.codecs import PatternSpec
from kilocam.run.engines.nats import find_server
from kilocam.run.engines.postgres import EmbeddedPostgres
from kilocam.run.installation.installation import Installation

LIGHT_STREAM = PatternSpec(width=160, height=96, fps=5, bitrate_kbps=16, seconds=20)
_NETWORK = "10.77.0"
_CLONE_NEWNET = 0x40000000
_WRONG_CLOCK = """import time
_time, _time_ns = time.time, time.time_ns
time.time, time.time_ns = lambda: _time() + {0}, lambda: _time_ns() + int({0} * 1e9)
"""
_SIMULATOR = """import pickle, sys, uvloop
from kilocam.cameras.simulate import run_simulator, run_until_signal
fleet, options = pickle.load(sys.stdin.buffer)
ready = lambda simulator: print(simulator.url(0), flush=True)
uvloop.run(run_until_signal(run_simulator(fleet, announce=ready, **options)))
"""


class Cameras(SimulatedCameras):
    """Simulated cameras that all machines reach."""

    def declared(self) -> str:
        """All cameras as the text of a settings file."""
        entry = '[[camera]]\nid = "{}"\nurl = "{}"\n'
        return "".join(entry.format(camera_id(n), self.url(n)) for n in range(self.count))


class Machine(ProcessTree):
    """One `kilocam up`, with its data directory and its network."""

    def __init__(self, cluster: Cluster, folder: Path, name: str, roles: str) -> None:
        super().__init__(folder / "data", folder / "up.log")
        self.name, self.roles, self.folder = name, roles, folder
        self.config = folder / "kilocam.toml"
        self.address, self.http_port = "127.0.0.1", free_port()
        self.recorders = 1
        self.python = sys.executable
        self.enter: list[str] = []
        """The start of a command line that runs a program on this machine."""
        self.environment = dict(os.environ)
        self._cluster = cluster
        self._running: subprocess.Popen[bytes] | None = None

    @property
    def url(self) -> str:
        return f"http://{self.address}:{self.http_port}"

    @property
    def installation(self) -> Installation:
        return Installation(DataDir(self.data), load_settings(self.config))

    def start(self) -> None:
        argv = [
            *self.enter,
            self.python,
            "-m",
            "kilocam",
            "up",
            "--config",
            str(self.config),
            "--data",
            str(self.data),
            "--roles",
            self.roles,
            "--name",
            self.name,
            "--http",
            f"{self.address}:{self.http_port}",
        ]
        with self.log.open("ab") as log:
            self._running = subprocess.Popen(argv, stdout=log, stderr=log, env=self.environment)

    def stop(self) -> None:
        """SIGTERM, and wait for the end."""
        if self._running is not None:
            stop(self._running)
            self._running = None
            self._forget_states()

    def _forget_states(self) -> None:
        """After the next start, these files would describe the last one for a moment."""
        for file in (self.data / "run" / "status.json", *self.data.glob("run/*.cameras.json")):
            file.unlink(missing_ok=True)

    def kill(self, name: str = "") -> int:
        """`kill -9` of one child, or of all processes of the machine at once."""
        if name or self._running is None:
            return super().kill(name) if name else 0
        running, self._running = self._running, None
        signal_processes([running.pid, *process_family(running.pid)], signal.SIGKILL)
        running.wait()
        self._forget_states()
        return running.pid

    def cut(self, *addresses: str) -> None:
        """Drop all packets from and to these addresses without an answer; by default from all."""
        assert self.enter, "only machines in namespaces can be cut off"
        peers = "{" + ", ".join(addresses or [f"{_NETWORK}.0/24"]) + "}"
        rules = f"""table ip cut {{
            chain in {{ type filter hook input priority 0; iif != lo ip saddr {peers} drop; }}
            chain out {{ type filter hook output priority 0; oif != lo ip daddr {peers} drop; }}
        }}"""
        subprocess.run([*self.enter, "nft", "-f", "-"], input=rules.encode(), check=True)

    def reconnect(self) -> None:
        subprocess.run([*self.enter, "nft", "flush", "ruleset"], check=True)

    def call(self, method: str, path: str, **options: Any) -> Any:
        """A request to this machine's API as the administrator; see `ApiClient.call`."""
        return ApiClient(self.url, self._cluster.token).call(method, path, **options)

    def recorded(self) -> set[str]:
        """Ids of the cameras whose packets arrive here, by the recorders' own files."""
        found = set()
        for file in (self.data / "run").glob("*.cameras.json") if self._running else ():
            with suppress(OSError, ValueError):
                lines = json.loads(file.read_text())
                found |= {each["camera"] for each in lines if each["state"] == "recording"}
        return found


class Cluster:
    """The shared engines, the cameras and the machines."""

    def __init__(self, folder: Path, stack: ExitStack, *, namespaces: bool) -> None:
        self.folder = folder
        self.machines: list[Machine] = []
        self.engine_address = f"{_NETWORK}.1" if namespaces else "127.0.0.1"
        self.camera_address = f"{_NETWORK}.2" if namespaces else "127.0.0.1"
        self.key_file = folder / "keys.json"
        self.database_url = self.bus_url = ""
        self.nats: subprocess.Popen[bytes] | None = None
        self.postgres: subprocess.Popen[bytes] | None = None
        self._added = 0
        self._stack, self._namespaces = stack, namespaces
        Keyring.open(self.key_file)
        if namespaces:
            stack.enter_context(own_network())
            # Without an address of its own, a bridge takes the lowest one of its ports. A new
            # machine would then cut the others off until their ARP entries expire.
            _ip(
                "link add hub address 02:00:00:00:00:01 type bridge",
                f"addr add {self.engine_address}/24 dev hub",
                f"addr add {self.camera_address}/24 dev hub",
                "link set hub up",
            )

    def start_postgres(self) -> None:
        password, port = secrets.token_hex(8), free_port()
        engine = EmbeddedPostgres(self.folder / "postgres", password)
        command = engine.prepare(self.folder / "postgres.log")
        with (engine.cluster / "pg_hba.conf").open("a") as access:
            access.write("host all all all scram-sha-256\n")
        options = [
            f"--listen_addresses={self.engine_address}",
            f"--port={port}",
            "--fsync=off",
            "--max_connections=200",
            "--shared_buffers=64MB",
        ]
        log = self._stack.enter_context(command.output.open("ab"))
        running = self._stack.enter_context(
            subprocess.Popen(
                [*command.argv, *options],
                user=command.user or None,
                cwd="/",
                env=dict(command.env),
                stdout=log,
                stderr=log,
            )
        )
        self.postgres = running
        self._stack.callback(running.send_signal, signal.SIGQUIT)
        self.database_url = f"postgresql://{ADMIN}:{password}@{self.engine_address}:{port}/kilocam"

    def start_nats(self) -> None:
        """Start the queue; again after its process `nats` was ended."""
        self.bus_url = self.bus_url or f"nats://{self.engine_address}:{free_port()}"
        argv = [
            str(find_server()),
            "-js",
            "-sd",
            str(self.folder / "nats"),
            "-a",
            self.engine_address,
            "-p",
            self.bus_url.rpartition(":")[2],
            "-l",
            str(self.folder / "nats.log"),
        ]
        self.nats = self._stack.enter_context(subprocess.Popen(argv))
        self._stack.callback(self.nats.kill)

    def simulate(self, count: int, stream: PatternSpec = LIGHT_STREAM) -> Cameras:
        """Start cameras. On loopback, declare them on every machine or add them by the API."""
        ledger = self.folder / "ledger" / "ledger.jsonl"
        fleet = SimulatedFleet(groups=[CameraGroup(count=count, source=stream)])
        pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE}
        running = self._stack.enter_context(process([sys.executable, "-c", _SIMULATOR], **pipes))
        assert running.stdin is not None
        assert running.stdout is not None
        pickle.dump((fleet, {"host": self.camera_address, "ledger": ledger}), running.stdin)
        running.stdin.close()
        url = running.stdout.readline().decode().rpartition("/")[0]
        return Cameras(running, url, count, ledger)

    def add(
        self,
        name: str,
        *,
        roles: str = "recorder",
        settings: str = "",
        machine: Mapping[str, object] | None = None,
        clock_ahead_s: float = 0,
        start: bool = True,
    ) -> Machine:
        """Add a machine; `settings` is TOML, `machine` has further keys of `[machine]`."""
        number, self._added = self._added, self._added + 1
        added = Machine(self, self.folder / f"{number}-{name}", name, roles)
        added.data.mkdir(parents=True)
        shutil.copy2(self.key_file, added.data / "keys.json")
        values = dict(machine or {})
        added.recorders = int(str(values.get("recorders", 1)))
        if self._namespaces:
            added.address = f"{_NETWORK}.{10 + number}"
            added.enter = self._add_namespace(number, added.address)
        else:
            values.setdefault("listen", f"127.0.0.1:{free_port()}")
        section = "".join(f"{key} = {json.dumps(value)}\n" for key, value in values.items())
        added.config.write_text(
            f'[database]\nurl = "{self.database_url}"\n[bus]\nurl = "{self.bus_url}"\n'
            f"[machine]\n{section}{settings}"
        )
        if clock_ahead_s:
            (added.folder / "sitecustomize.py").write_text(_WRONG_CLOCK.format(clock_ahead_s))
            paths = [str(added.folder), *filter(None, [os.environ.get("PYTHONPATH")])]
            added.environment["PYTHONPATH"] = os.pathsep.join(paths)
        self.machines.append(added)
        self._stack.callback(added.kill)
        if start:
            added.start()
        return added

    def _add_namespace(self, number: int, address: str) -> list[str]:
        holder = ["unshare", "--net", "sh", "-c", "echo; exec cat"]  # ends with this process
        running = self._stack.enter_context(
            subprocess.Popen(holder, stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        )
        assert running.stdout is not None
        running.stdout.readline()
        enter = ["nsenter", f"--net=/proc/{running.pid}/ns/net"]
        _ip(
            f"link add m{number} type veth peer name eth0 netns {running.pid}",
            f"link set m{number} master hub up",
        )
        _ip(f"addr add {address}/24 dev eth0", "link set eth0 up", "link set lo up", enter=enter)
        return enter

    @property
    def token(self) -> str:
        """The administrator's token, as soon as a machine with the role `control` has made one."""

        def find() -> str:
            files = [each.data / "admin-token" for each in self.machines]
            return next((file.read_text().strip() for file in files if file.exists()), "")

        return wait_until(find, 120, "the administrator's token")

    def states(self) -> dict[str, Any]:
        """The items of `/v1/machines` by name, from the first API that answers."""
        for each in self.machines:
            with suppress(ServerError):
                if "api" in each.roles:
                    items = each.call("GET", "/v1/machines", wait_s=3)["items"]
                    return {item["name"]: item for item in items}
        return {}

    def wait_settled(self, cameras: int, *, machines: int, seconds: float = 120) -> None:
        """Until each camera is recorded exactly once, and this many machines have an even share."""

        def is_settled() -> bool:
            shares = [
                (share, each.recorders) for each in self.machines if (share := each.recorded())
            ]
            most = -(-cameras // max(1, sum(recorders for _, recorders in shares)))
            is_even = len(shares) == machines and all(len(own) <= most * n for own, n in shares)
            everything = [camera for own, _ in shares for camera in own]
            return is_even and len(everything) == len(set(everything)) == cameras

        wait_until(is_settled, seconds, f"{cameras} cameras on {machines} machines")


@contextmanager
def running_cluster(*, namespaces: bool = True, engines: bool = True) -> Iterator[Cluster]:
    """A cluster without machines; without `engines`, set `database_url` and `bus_url` yourself.

    After an error the end of each machine's log is printed.
    """
    with ExitStack() as stack:
        folder = Path(tempfile.mkdtemp(prefix="kilocam-cluster-"))
        stack.callback(shutil.rmtree, folder, ignore_errors=True)
        folder.chmod(0o755)  # for the user of Postgres
        cluster = Cluster(folder, stack, namespaces=namespaces)
        if engines:
            cluster.start_nats()
            cluster.start_postgres()
        try:
            yield cluster
        except Exception:
            for each in cluster.machines:
                lines = each.lines("")[-30:] if each.log.exists() else []
                print(f"-- log of machine {each.name}", *lines, sep="\n", file=sys.stderr)
            raise


@contextmanager
def own_network() -> Iterator[None]:
    """Move this thread into a new network namespace, which ends with its last process."""
    libc = ctypes.CDLL(None, use_errno=True)
    with Path("/proc/thread-self/ns/net").open() as before:
        if libc.unshare(_CLONE_NEWNET):
            raise OSError(ctypes.get_errno(), "network namespaces need root")
        try:
            _ip("link set lo up")
            yield
        finally:
            libc.setns(before.fileno(), _CLONE_NEWNET)


def _ip(*commands: str, enter: list[str] | None = None) -> None:
    batch = "\n".join(commands).encode()
    subprocess.run([*(enter or []), "ip", "-batch", "-"], input=batch, check=True)
