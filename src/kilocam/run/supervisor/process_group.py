"""A child process in its own process group, which can be killed with all its descendants.

Start processes only from the main thread: see `exec_wrapper.die_with_parent`.
"""

import asyncio
import os
import signal
import subprocess
from collections.abc import Mapping, Sequence
from contextlib import suppress
from pathlib import Path

from kilocam.core.machine.process_progress import descendants
from kilocam.core.machine.system_calls import open_process

_KILL_ROUNDS = 5


class ProcessGroup:
    """A running process; `exited` gets its exit status when its process group is gone."""

    def __init__(self, popen: subprocess.Popen[bytes]) -> None:
        self.pid = popen.pid
        self._popen = popen
        self._loop = asyncio.get_running_loop()
        self.exited: asyncio.Future[int] = self._loop.create_future()
        self._pidfd = open_process(popen.pid)
        self._loop.add_reader(self._pidfd, self._on_exit)

    @classmethod
    def start(
        cls,
        argv: Sequence[str],
        *,
        env: Mapping[str, str],
        stdin: int,
        output: int,
        pass_fds: Sequence[int] = (),
        cwd: Path | None = None,
    ) -> ProcessGroup:
        """Start `argv`; `output` gets its standard output and error."""
        popen = subprocess.Popen(
            argv,
            env=dict(env),
            stdin=stdin,
            stdout=output,
            stderr=output,
            pass_fds=pass_fds,
            cwd=cwd,
            # All children stay in one session: niceness, which gives recording priority over
            # analysis, has an effect only within a session (sched_autogroup).
            process_group=0,
        )
        try:
            return cls(popen)
        except OSError:
            popen.kill()
            popen.wait()
            raise

    def signal(self, number: signal.Signals) -> None:
        """Send a signal to the process, but not to its descendants."""
        if not self.exited.done():
            self._popen.send_signal(number)

    def kill(self) -> None:
        """Kill the process and all its descendants, also frozen ones and other process groups."""
        if self.exited.done():
            return
        # SIGSTOP keeps it from starting processes while its descendants are looked up. They may be
        # in other groups: every Postgres backend calls setsid().
        self._popen.send_signal(signal.SIGSTOP)
        for _ in range(_KILL_ROUNDS):
            found = descendants(self.pid)
            for pid in found:
                with suppress(ProcessLookupError):
                    os.kill(pid, signal.SIGKILL)
            if not found:
                break
        self._kill_group()

    def _kill_group(self) -> None:
        with suppress(ProcessLookupError, PermissionError):
            os.killpg(self.pid, signal.SIGKILL)

    def _on_exit(self) -> None:
        self._loop.remove_reader(self._pidfd)
        os.close(self._pidfd)
        # Before it is reaped, no other process or group can get its id.
        self._kill_group()
        status = self._popen.wait()
        if not self.exited.done():
            self.exited.set_result(status)


def explain_status(status: int) -> str:
    """An exit status as text: `exited with status 1` or `killed by SIGKILL`."""
    if status >= 0:
        return f"exited with status {status}"
    try:
        return f"killed by {signal.Signals(-status).name}"
    except ValueError:
        return f"killed by signal {-status}"
