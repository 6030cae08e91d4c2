"""What a machine stores about itself when it becomes one of several."""

import json
import re
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path

from blake3 import blake3

from kilocam.core.files import read_text_or_empty, write_atomic
from kilocam.run.installation.installation import RECORDER_NAME, Installation
from kilocam.run.installation.local_assignments import LocalAssignments

_LOG_PREFIX_FILE = "log-prefix"
_SINGLE_PREFIX = "recorder"
_PREFIX = re.compile(r"[a-z0-9][a-z0-9-]{0,28}")
"""With `-63` it fits the name of a log file."""


def prepare_to_join(installation: Installation) -> None:
    """Store the machine's names, and the cameras that its settings file had (blocking).

    A machine that has recorded alone keeps the name in its log files, so that its recorders
    continue their logs. A full disk does not prevent the start.
    """
    data, name = installation.data, installation.machine_name
    prefix_file = data.root / _LOG_PREFIX_FILE
    with suppress(OSError):
        if not prefix_file.exists():
            has_recorded = data.assignment(RECORDER_NAME).exists()
            before = LocalAssignments(installation).read()
            remember_declared(data.declared_cameras, [str(c.key) for c in before if c.declared])
            write_atomic(prefix_file, _SINGLE_PREFIX if has_recorded else _prefix_of(name))
        write_atomic(data.machine_name, name + "\n")


def log_names(installation: Installation) -> dict[str, str]:
    """For each recorder process, its name in log files, which no other machine has (blocking)."""
    stored = read_text_or_empty(installation.data.root / _LOG_PREFIX_FILE)
    prefix = stored if _PREFIX.fullmatch(stored) else _SINGLE_PREFIX
    return {name: f"{prefix}-{n}" for n, name in enumerate(installation.recorder_names)}


def _prefix_of(machine: str) -> str:
    if _PREFIX.fullmatch(machine) and machine != _SINGLE_PREFIX:
        return machine
    return f"{machine[:20]}-{blake3(machine.encode()).hexdigest(4)}"


def remember_declared(file: Path, keys: Sequence[str]) -> set[str]:
    """Add to the cameras that this machine has ever declared; returns all of them (blocking)."""
    try:
        known = {str(key) for key in json.loads(file.read_text())}
    except OSError, ValueError, TypeError:
        known = set()
    if not known.issuperset(keys):
        write_atomic(file, json.dumps(sorted(known.union(keys))))
    return known.union(keys)
