"""A real NATS server that tests can kill, freeze and start again."""

import asyncio
import resource
import signal
import subprocess
from pathlib import Path

from testlib.ports import free_ports
from testlib.process_tree import signal_processes

from kilocam.core.bus import BusTarget
from kilocam.run.engines.nats import NatsEngine, find_server


class Server:
    """The embedded server as a process of the test's own."""

    def __init__(self, folder: Path) -> None:
        (folder / "run").mkdir()
        self.engine = NatsEngine(folder / "nats", folder / "run")
        self.log = folder / "nats.log"
        self._process: subprocess.Popen[bytes] | None = None

    @property
    def target(self) -> BusTarget:
        access = self.engine.access
        return BusTarget(url=access.url, user=access.user, password=access.password, ours=True)

    def start(self) -> None:
        command = asyncio.run(self.engine.prepare())
        self.start_with(command.argv)

    def start_with(self, argv: tuple[str, ...]) -> None:
        with self.log.open("ab") as log:
            self._process = subprocess.Popen(argv, stdout=log, stderr=log)

    def signal(self, number: signal.Signals) -> None:
        assert self._process is not None
        signal_processes([self._process.pid], number)

    def limit_files(self, size: int) -> None:
        """Writes beyond so many bytes of a file fail from now on, as on a full disk."""
        assert self._process is not None
        resource.prlimit(self._process.pid, resource.RLIMIT_FSIZE, (size, resource.RLIM_INFINITY))

    def kill(self) -> None:
        assert self._process is not None
        self._process.kill()
        self._process.wait()
        self._process = None

    def again(self) -> None:
        """As the supervisor does it: the same files, the same port."""
        self.start_with((str(find_server()), "-c", str(self.engine._folder / "nats.conf")))

    def close(self) -> None:
        if self._process is not None:
            self.kill()


class NatsCluster:
    """Three servers on this machine, named 0, 1 and 2; none runs at first."""

    def __init__(self, folder: Path) -> None:
        self._folder = folder
        ports = free_ports(6)
        self._clients, self._routes = ports[:3], ports[3:]
        self._running: dict[int, subprocess.Popen[bytes]] = {}
        self.url = ",".join(f"nats://127.0.0.1:{port}" for port in self._clients)

    def start(self, *numbers: int) -> None:
        routes = ", ".join(f'"nats://127.0.0.1:{port}"' for port in self._routes)
        for number in numbers:
            file = self._folder / f"nats-{number}.conf"
            file.write_text(
                f'server_name: "{number}"\nlisten: 127.0.0.1:{self._clients[number]}\n'
                f'jetstream {{ store_dir: "{self._folder}/nats-{number}", sync_interval: always,'
                " max_file_store: 10GB }\n"
                f"cluster {{ name: kilocam, listen: 127.0.0.1:{self._routes[number]},"
                f" routes: [{routes}] }}\n"
            )
            with file.with_suffix(".log").open("ab") as log:
                self._running[number] = subprocess.Popen(
                    [find_server(), "-c", file], stdout=log, stderr=log
                )

    def kill(self, number: int) -> None:
        process = self._running.pop(number)
        process.kill()
        process.wait()

    def close(self) -> None:
        for number in list(self._running):
            self.kill(number)
