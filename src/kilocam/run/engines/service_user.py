"""The user that runs Postgres: the current one, or for root an unprivileged one."""

import os
import pwd
import subprocess
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path

from kilocam.core import ConfigError
from kilocam.core.machine.process_progress import ProgressDeadline

ENV = {"PATH": "/usr/bin:/bin", "LC_ALL": "C", "TZ": "UTC"}
_USERS = ("postgres", "nobody")


@dataclass(frozen=True, slots=True)
class ServiceUser:
    """The user that runs the server."""

    name: str
    uid: int
    gid: int
    other: bool
    """Whether it is another user than that of this process, which is then root."""

    def run(
        self, argv: list[str], timeout: float, *, stdin: str = ""
    ) -> subprocess.CompletedProcess[str]:
        """Run a program with only the rights of this user; `stdin` is its standard input.

        Raises:
            TimeoutError: it has made no progress for `timeout` seconds.
        """
        with subprocess.Popen(
            argv,
            user=self.uid if self.other else None,
            group=self.gid if self.other else None,
            extra_groups=() if self.other else None,
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=subprocess.PIPE,
            text=True,
            errors="replace",
            cwd="/",
            env=ENV,
            umask=0o077,
        ) as program:
            deadline = ProgressDeadline.of_start(program.pid, timeout)
            unsent: str | None = stdin
            try:
                while not deadline.has_passed():
                    with suppress(subprocess.TimeoutExpired):
                        output, errors = program.communicate(unsent, timeout / 8)
                        return subprocess.CompletedProcess(argv, program.returncode, output, errors)
                    unsent = None
            finally:
                program.kill()
        raise TimeoutError(f"{argv[0]} has made no progress for {timeout:g} s; check the disk")


def find_service_user(root: Path) -> ServiceUser:
    """The current user; for root the owner of the existing database, else a common user."""
    if os.geteuid() != 0:
        return ServiceUser(name="", uid=os.geteuid(), gid=os.getegid(), other=False)
    cluster = root / "cluster"
    try:
        owner = cluster.stat().st_uid if cluster.exists() else 0
        if owner:
            entry = pwd.getpwuid(owner)
            return ServiceUser(name=entry.pw_name, uid=owner, gid=entry.pw_gid, other=True)
    except KeyError:
        raise ConfigError(
            f"database directory {cluster} belongs to user id {owner}, which this machine does not "
            f"know: give it to another user, for example `chown -R {_USERS[-1]} {root}`"
        ) from None
    for name in _USERS:
        with suppress(KeyError):
            entry = pwd.getpwnam(name)
            return ServiceUser(name=name, uid=entry.pw_uid, gid=entry.pw_gid, other=True)
    raise ConfigError(
        f"Postgres refuses to run as root and this machine has no user {' or '.join(_USERS)}: "
        "add one, or start Kilocam as an ordinary user"
    )


def check_user_has_name(account: ServiceUser) -> None:
    """Check that the user has a name, which `initdb` needs; the server itself does not.

    Raises:
        ConfigError: the user id has no name, as in containers that run with any id.
    """
    try:
        pwd.getpwuid(account.uid)
    except KeyError:
        raise ConfigError(
            f"user id {account.uid} has no name on this machine, which Postgres needs to create a "
            f"database: add the line `kilocam:x:{account.uid}:{account.gid}::/:/bin/false` to "
            "/etc/passwd (of the container), or set database.url to another server"
        ) from None


def check_user_can_enter(path: Path, account: ServiceUser) -> None:
    """Check that the user can enter `path`.

    Raises:
        ConfigError: names the outermost directory that the user cannot enter.
    """
    if not account.other or _can_enter(path, account):
        return
    for directory in (*reversed(path.parents), path):
        if not _can_enter(directory, account):
            above = "" if directory == path else f" (above {path})"
            raise ConfigError(
                f"Postgres refuses to run as root and its user {account.name!r} cannot enter "
                f"{directory}{above}: run `chmod o+x {directory}`, choose another place "
                "(--data), or start Kilocam as an ordinary user"
            )


def _can_enter(path: Path, account: ServiceUser) -> bool:
    finished = account.run(["/bin/sh", "-c", 'cd -- "$1"', "sh", str(path)], timeout=10)
    return finished.returncode == 0
