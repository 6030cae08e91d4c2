"""The processes of one `kilocam up`, which can be killed and frozen one by one or all at once."""

import json
import os
import signal
import threading
from collections.abc import Iterable, Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Any

from kilocam.cli.bench.recorder_process import wait_until


class ProcessTree:
    """A data directory, the supervisor that has it, and that one's children.

    Args:
        data: the directory.
        log: what `up` and its children write to standard error.
    """

    def __init__(self, data: Path, log: Path) -> None:
        self.data = data
        self.log = log

    # -- processes --------------------------------------------------------------------------

    def child(self, name: str) -> dict[str, Any]:
        """What the supervisor says of a child; empty before it does."""
        return self._read_children().get(name, {})

    def children(self) -> list[str]:
        """Names of all children, in the order of boot."""
        return list(self._read_children())

    def _read_children(self) -> dict[str, dict[str, Any]]:
        with suppress(OSError, ValueError, KeyError):
            status = json.loads((self.data / "run" / "status.json").read_bytes())
            return {child["name"]: child for child in status["children"]}
        return {}

    def pid(self, name: str) -> int:
        """The process of a child; 0 while there is none."""
        return int(self.child(name).get("pid") or 0)

    def figure(self, name: str, figure: str) -> float:
        """One of a child's own figures; -1 if there is none yet."""
        return float(self.child(name).get("figures", {}).get(figure, -1))

    def kill(self, name: str) -> int:
        """`kill -9`; the process it was."""
        pid = wait_until(lambda: self.pid(name), 60, f"a process of {name}")
        signal_processes([pid], signal.SIGKILL)
        return pid

    @contextmanager
    def frozen(self, name: str) -> Iterator[None]:
        """SIGSTOP for the whole block: every successor and all its descendants, too."""
        over = threading.Event()
        stopped: set[int] = set()

        def freeze() -> None:
            fresh = process_family(self.pid(name)) - stopped
            stopped.update(fresh)
            signal_processes(fresh, signal.SIGSTOP)

        def hold() -> None:
            while not over.wait(0.2):
                freeze()

        freeze()
        holding = threading.Thread(target=hold)
        holding.start()
        try:
            yield
        finally:
            over.set()
            holding.join()
            signal_processes(stopped, signal.SIGCONT)

    # -- waits ----------------------------------------------------------------------------------

    def wait_ready(self, *names: str, seconds: float = 120) -> None:
        """Until these children serve; all when none is named."""

        def ready() -> bool:
            children = self._read_children()
            wanted = names or children
            return bool(wanted) and all(children.get(name, {}).get("ready") for name in wanted)

        wait_until(ready, seconds, f"{names or 'all'} ready", every_s=0.1)

    def wait_replaced(self, name: str, before: int, seconds: float = 120) -> None:
        """Until another process does its work, and well."""
        wait_until(lambda: self.pid(name) not in (0, before), seconds, f"a new {name}")
        self.wait_ready(name, seconds=seconds)

    def wait_dead(self, name: str, before: int, seconds: float = 60) -> None:
        """Until that process is gone."""
        wait_until(lambda: not Path(f"/proc/{before}").exists(), seconds, f"the end of {name}")

    def lines(self, text: str) -> list[str]:
        """Lines of `up`'s standard error that hold this text."""
        return [line for line in self.log.read_text(errors="replace").splitlines() if text in line]


def signal_processes(pids: Iterable[int], what: signal.Signals) -> None:
    """Send a signal to those that are still there; after SIGSTOP, wait until they stand still.

    One thread gets SIGSTOP and stops the others. Until it has a core, they answer requests.
    """
    pids = list(pids)
    for pid in pids:
        with suppress(ProcessLookupError):
            os.kill(pid, what)
    if what == signal.SIGSTOP:
        wait_until(lambda: not any(map(_can_run, pids)), 60, f"processes {pids} frozen")


def _can_run(pid: int) -> bool:
    """Whether a thread runs, or waits for something that would let it go on (proc_pid_stat(5))."""
    states = set()
    with suppress(OSError):
        for thread in Path(f"/proc/{pid}/task").iterdir():
            with suppress(OSError):
                states.add((thread / "stat").read_text().rpartition(") ")[2][:1])
    return bool(states & {"R", "S"})


def with_own_cpu_share(command: list[str]) -> list[str]:
    """A command that runs like a service, in its own session, and still ends with this thread.

    Linux shares the CPUs among sessions first (sched(7), "autogroup"). Analysis, imports and
    installers have low priority. In a test's session they yield to its cameras and its polling.
    """
    return ["setsid", "setpriv", "--pdeathsig", "TERM", *command]


def process_family(pid: int) -> set[int]:
    """A process and all its descendants; nobody's when there is none."""
    if not pid:
        return set()
    found, waiting = set(), [pid]
    while waiting:
        one = waiting.pop()
        found.add(one)
        with suppress(OSError, ValueError):
            for thread in Path(f"/proc/{one}/task").iterdir():
                waiting += [int(p) for p in (thread / "children").read_text().split()]
    return found
