"""The machines of an installation, as a file on each of them: it is read without the queue."""

import json
from collections.abc import Iterable
from dataclasses import asdict, dataclass
from pathlib import Path

from kilocam.core.files import write_atomic


@dataclass(frozen=True, slots=True, kw_only=True)
class KnownMachine:
    """A machine that records or has recorded."""

    name: str
    address: str
    """`HOST:PORT` of its footage server."""
    is_away: bool = False
    """Its lease has ended. It may still answer, if only the queue is cut off from it."""
    is_local: bool = False
    """It is the machine that has this file."""


def write_machines(file: Path, machines: Iterable[KnownMachine]) -> None:
    """Replace the list."""
    write_atomic(file, json.dumps({"machines": [asdict(machine) for machine in machines]}))


def read_machines(file: Path) -> list[KnownMachine]:
    """Read the list; it is empty on a single machine, and until a damaged file is replaced."""
    try:
        return [KnownMachine(**item) for item in json.loads(file.read_text())["machines"]]
    except OSError, ValueError, KeyError, TypeError:
        return []
