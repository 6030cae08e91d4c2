"""Roles that the supervisor's tests start as real child processes."""

import asyncio
import os
import subprocess
import sys
import time
import warnings
from pathlib import Path

from kilocam.core import ConfigError, KilocamError
from kilocam.core.failures import LastingFailure
from kilocam.run.supervisor.role_process import RoleProcess


def _note(child: RoleProcess, what: str) -> None:
    with Path(str(child.config["journal"])).open("a") as journal:
        journal.write(f"{what} {child.name} {os.getpid()}\n")


async def steady(child: RoleProcess) -> None:
    """Works until asked to stop."""
    _note(child, "start")
    child.report("working", ready=True, items=3)
    await child.stopping.wait()
    _note(child, "stop")


async def parent_of_one(child: RoleProcess) -> None:
    """Starts a process in another session that ignores signals, as Postgres does."""
    code = "import signal, time; signal.signal(15, signal.SIG_IGN); time.sleep(600)"
    worker = subprocess.Popen([sys.executable, "-c", code], start_new_session=True)
    _note(child, f"worker-{worker.pid}")
    child.report("working", ready=True)
    await asyncio.Event().wait()


async def stubborn(child: RoleProcess) -> None:
    """Ignores the request to stop."""
    _note(child, "start")
    child.report("working", ready=True)
    await asyncio.Event().wait()


async def gives_up(child: RoleProcess) -> None:
    """Fails at once with a `KilocamError`."""
    _note(child, "start")
    raise KilocamError("disk /mnt/a is not mounted; mount it")


async def wrongly_set(child: RoleProcess) -> None:
    """Fails at once with a `ConfigError`."""
    _note(child, "start")
    raise ConfigError("setting x is wrong")


async def has_a_bug(child: RoleProcess) -> None:
    """Fails at once with another exception."""
    _note(child, "start")
    raise ZeroDivisionError("division by zero")


async def blocks_its_loop(child: RoleProcess) -> None:
    """Blocks its event loop, although the process runs."""
    _note(child, "start")
    child.report("working", ready=True)
    await asyncio.sleep(0.1)
    os.read(os.pipe()[0], 1)


async def starts_slowly(child: RoleProcess) -> None:
    """Computes after its first heartbeat, without a further one."""
    child.beat()
    end_s = time.process_time() + 1.2
    while time.process_time() < end_s:
        pass
    await steady(child)


async def never_ready(child: RoleProcess) -> None:
    """Never becomes ready."""
    _note(child, "start")
    child.report("waiting for the database", ready=False)
    await child.stopping.wait()
    _note(child, "stop")


async def tells_its_environment(child: RoleProcess) -> None:
    """Writes its settings to a file."""
    secret = [f"environment={value}" for value in os.environ.values() if "hunter" in value]
    command = Path("/proc/self/cmdline").read_bytes().replace(b"\0", b" ").decode()
    lines = [*secret, f"argv={command}", f"config={child.config['secret']}"]
    Path(str(child.config["journal"])).write_text("".join(f"{line}\n" for line in lines))
    await steady(child)


async def loaded(child: RoleProcess) -> None:
    """Reports the load in the file `load`, and has clients while the file `clients` exists."""
    folder = Path(str(child.config["journal"])).parent
    child.has_clients = (folder / "clients").exists
    _note(child, "start")
    child.report("working", ready=True)
    while not child.stopping.is_set():
        child.worker_load = float((folder / "load").read_text())
        child.beat()
        await asyncio.sleep(0.05)
    _note(child, "stop")


async def writes_plain_text(child: RoleProcess) -> None:
    """Writes past the log, as libraries and workers do, and then fails."""
    os.write(2, b'libav: rtsp://admin:hunter2@cam/ \xff\n{"time": "cut off\n')
    subprocess.run([sys.executable, "-c", "raise MemoryError"], check=False)
    warnings.warn("old call", stacklevel=1)
    raise ValueError("password=hunter2hunter2")


async def failing(child: RoleProcess) -> None:
    """Reports a failure, but not after a restart."""
    if not Path(str(child.config["journal"])).stat().st_size:
        failure = LastingFailure("link_down", "sites", after_s=0)
        failure.report("https://me:hunter2@central/key refuses token=hunter2hunter2")
    await steady(child)
