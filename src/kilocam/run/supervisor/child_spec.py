"""Describes child processes for the supervisor, and their status."""

import signal
from collections.abc import Awaitable, Callable, Mapping
from dataclasses import dataclass, field
from enum import StrEnum
from pathlib import Path

from kilocam.core import KilocamError
from kilocam.core.failures import FailureReport
from kilocam.core.retry import backoff


class NotServing(KilocamError):
    """Raised by a probe: the server answers but cannot work; the text says why."""


class NeedsRestart(NotServing):
    """Raised by a probe: the server cannot work until it is restarted."""


@dataclass(frozen=True, slots=True, kw_only=True)
class ChildTimeouts:
    """Timeouts of a child in seconds.

    Attributes:
        start_s: Without progress before its first heartbeat; see `ProgressDeadline`.
        silence_s: Between two heartbeats; after that the process counts as frozen.
        stop_s: From the request to stop until the process is killed.
        boot_wait_s: How long the next stage waits for this child to be ready; 0 for recorders.
    """

    start_s: float = 60.0
    silence_s: float = 10.0
    stop_s: float = 10.0
    boot_wait_s: float = 0.0


@dataclass(frozen=True, slots=True, kw_only=True)
class ChildScaling:
    """For how long a role's load is high before a further process starts, or low before it ends."""

    start_after_s: float = 10.0
    end_after_s: float = 600.0


@dataclass(frozen=True, slots=True, kw_only=True)
class RoleChild:
    """A process that runs a role of Kilocam.

    Attributes:
        name: Unique in the tree: `recorder-0`.
        role: `recorder`, `analyst`, `api`, `control`.
        entry: `package.module:function`, an `async def function(child: Child) -> None`.
        config: JSON values, passed in memory, so it may contain secrets.
        env: Additional environment variables; never secrets.
        nice: Added to the niceness, so that recording has priority over analysis.
        is_needed: If set, the process starts only when this returns True. It is asked every
            second, in a thread. No other process waits for such a child.
        scaling: If set, the process runs only while the others of its role have too much load.
        reads: Its settings. `Supervisor.replace` restarts it if one of them changes or goes.
    """

    name: str
    role: str
    entry: str
    config: Mapping[str, object] = field(default_factory=dict, repr=False)
    env: Mapping[str, str] = field(default_factory=dict)
    nice: int = 0
    limits: ChildTimeouts = ChildTimeouts()
    is_needed: Callable[[], bool] | None = None
    scaling: ChildScaling | None = None
    reads: Mapping[str, object] = field(default_factory=dict, repr=False)


@dataclass(frozen=True, slots=True, kw_only=True)
class Command:
    """The command line of a server such as NATS or Postgres.

    Attributes:
        argv: Absolute path and arguments. All users of the machine can read them: no secrets.
        user: User to run it as, if the supervisor runs as root; empty for the same user.
        env: Its environment in addition to PATH, LANG and TZ.
        cwd: Its working directory.
        output: File for its standard output and error.
    """

    argv: tuple[str, ...]
    output: Path
    user: str = ""
    env: Mapping[str, str] = field(default_factory=dict)
    cwd: Path = Path("/")


@dataclass(frozen=True, slots=True, kw_only=True)
class EngineChild:
    """An embedded server, which sends no heartbeats and is probed instead.

    Attributes:
        name: Unique in the tree: `nats`.
        role: Its role in the status: `nats`, `postgres`.
        prepare: Creates its files and returns its command; called before every start. If it raises
            `KilocamError` or `OSError`, the start has failed.
        probe: Returns whether the server is ready; False while it recovers. Raises `NotServing` if
            the server answers but cannot work, and any other error if it does not answer.
        probe_s: Timeout of a probe.
        stop_signal: Signal for a clean stop.
    """

    name: str
    role: str
    prepare: Callable[[], Awaitable[Command]]
    probe: Callable[[], Awaitable[bool]]
    probe_s: float = 3.0
    stop_signal: signal.Signals = signal.SIGTERM
    nice: int = 0
    limits: ChildTimeouts = ChildTimeouts(boot_wait_s=10.0)


ChildSpec = RoleChild | EngineChild


FAILURES_AFTER_SERVING = 2
"""Limit for the failures that count if a child was ready before it failed: its wait stays short."""
GOOD_RUN_S = 60.0
"""A child that has run for this time starts again at once."""


def restart_wait_s(failures: int, first_s: float = 0.5, longest_s: float = 30.0) -> float:
    """The wait before a child starts again after `failures` failures in a row; none after one."""
    return backoff(failures - 1, first_s, longest_s) if failures > 1 else 0.0


class ChildState(StrEnum):
    """State of a child; users see these values."""

    WAITING = "waiting"
    STARTING = "starting"
    RUNNING = "running"
    BACKOFF = "backoff"
    STOPPING = "stopping"
    STOPPED = "stopped"


@dataclass(frozen=True, slots=True, kw_only=True)
class ChildStatus:
    """Status of one child, as in status.json."""

    name: str
    role: str
    state: ChildState
    ready: bool
    pid: int | None
    since_us: int
    """When this state began."""
    restarts: int
    reason: str
    """Cause of the last restart; empty if there was none."""
    says: str
    """State text from the child's last heartbeat."""
    figures: Mapping[str, float]
    load: float = 0.0
    """1 if the process can do no more; see `RoleProcess`."""
    failures: tuple[FailureReport, ...] = ()
