"""The newest lines of each process's log, as JSON in two small files, for the web UI."""

import json
from contextlib import suppress
from pathlib import Path

_FOLDER = "log"
_MAX_FILE_BYTES = 256 << 10


class LogFile:
    """Keeps the newest lines of one process as JSON in two small files, for the web UI.

    Lines that the disk refuses are lost.
    """

    def __init__(self, run_dir: Path, process: str) -> None:
        self._path = run_dir / _FOLDER / f"{process}.jsonl"

    def write(self, line: str) -> None:
        """Append a line; a full file replaces the older one."""
        with suppress(OSError):
            self._path.parent.mkdir(mode=0o700, exist_ok=True)
            with self._path.open("a") as file:
                file.write(line)
                if file.tell() > _MAX_FILE_BYTES:
                    self._path.replace(self._path.with_suffix(".old"))

    def flush(self) -> None:
        """Nothing is buffered."""


def read_log_files(run_dir: Path) -> list[dict[str, str]]:
    """The lines of all processes, newest first, with the fields of `log.format = "json"`."""
    entries = []
    for path in run_dir.glob(f"{_FOLDER}/*"):
        with suppress(OSError):  # replaced meanwhile
            for line in path.read_bytes().splitlines():
                with suppress(ValueError):  # a process that is killed may leave half a line
                    entries.append(json.loads(line))
    return sorted(entries, key=lambda each: each["time"], reverse=True)
