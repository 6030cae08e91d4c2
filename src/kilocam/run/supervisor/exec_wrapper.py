"""Sets up a child process: priority, user, and death together with the supervisor.

For NATS and Postgres this file runs as a script and then becomes their program:
`python -I -S exec_wrapper.py PARENT NICE USER PROGRAM [ARGUMENT ...]`. So it imports only the
standard library. `preexec_fn` of `subprocess` would do the same, but is unsafe with threads.
"""

import ctypes
import os
import pwd
import signal
import sys

_PR_SET_PDEATHSIG = 1
_NOT_STARTED = 127


def die_with_parent(parent: int) -> None:
    """Have the kernel kill this process when its parent ends (prctl(2)).

    The kernel sends the signal when the parent's *thread* that started this process ends. So the
    supervisor starts children only from its main thread. If the parent died before this call, the
    parent's id has changed.
    """
    libc = ctypes.CDLL(None, use_errno=True)
    if libc.prctl(_PR_SET_PDEATHSIG, int(signal.SIGKILL), 0, 0, 0) != 0:
        code = ctypes.get_errno()
        raise OSError(code, os.strerror(code))
    if os.getppid() != parent:
        sys.exit(f"the parent process {parent} has ended")


def switch_user(user: str) -> None:
    """Change to `user` permanently; call it before `die_with_parent`, which it would undo."""
    entry = pwd.getpwnam(user)
    if os.geteuid() == entry.pw_uid:
        return
    os.initgroups(user, entry.pw_gid)
    os.setgid(entry.pw_gid)
    os.setuid(entry.pw_uid)


def main(arguments: list[str]) -> None:
    """Execute the program; on failure print one line and exit with status 127."""
    parent, nice, user, *command = arguments
    try:
        os.nice(int(nice))
        if user:
            switch_user(user)
        die_with_parent(int(parent))
        # Python ignores these signals, and exec would pass that on to the program.
        signal.signal(signal.SIGPIPE, signal.SIG_DFL)
        signal.signal(signal.SIGXFSZ, signal.SIG_DFL)
        os.execve(command[0], command, os.environ)  # noqa: S606 - no shell is the point
    except KeyError:
        print(f"{command[0]}: no user {user!r} on this machine", file=sys.stderr)  # noqa: T201
    except OSError as error:
        print(f"{command[0]}: {error.strerror}", file=sys.stderr)  # noqa: T201
    sys.exit(_NOT_STARTED)


if __name__ == "__main__":
    main(sys.argv[1:])
