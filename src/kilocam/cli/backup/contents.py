"""What a backup holds.

It is a folder:

    backup.json     written last; without it the backup is not complete
    database/       the embedded database, see `engines/postgres_backup.py`
    dump/           or the database of `database.url`, see `database/dump.py`
    dump-NAME/      each further shard, see `cli/database_backup.py`
    data/           small files of the data directory, with the keys of footage
    evidence/       kept clips
    keys.json       the key file
    kilocam.toml    the settings file, if one was named
    footage/N/      recordings of the N-th storage path, if they were asked for

Kilocam creates the rest again: `run`, the queue, and the position of published windows. A restored
recorder publishes the windows of the last hour again, so waiting footage is still analysed.
"""

import json
from dataclasses import dataclass, field
from pathlib import Path

from kilocam import __version__
from kilocam.core import ConfigError
from kilocam.core.database import HOME
from kilocam.core.files import write_atomic

FORMAT = 3
ABOUT = "backup.json"


@dataclass(frozen=True, slots=True, kw_only=True)
class Backup:
    """Content of a backup."""

    folder: Path
    made: str
    database: bool
    """Whether it has the files of the embedded database."""
    dump: str | None
    """A summary of its dump of the database of `database.url`; None if it has none."""
    shards: dict[str, str]
    """The same for further shards, by name."""
    footage_bytes: int | None
    """None if the backup has no recordings."""
    checksums: dict[str, str] = field(default_factory=dict)
    """SHA-256 by path in the folder, except for databases, which have their own, and footage."""
    footage_paths: tuple[Path, ...] = ()
    """Where its machine recorded; a later list of erasures may be there."""
    series: str = ""
    """The installation and the machine, if `--keep` has made it and may delete it."""
    number: int = 0
    """Its place in the series, whatever the clock has said."""

    @property
    def parts(self) -> set[str]:
        """Names of the optional things that it holds."""
        held = {HOME: self.database or self.dump, "with footage": self.footage_bytes is not None}
        return {*self.shards, *(name for name, is_held in held.items() if is_held)}


def write_description(backup: Backup) -> None:
    """Declare a backup complete; raises `OSError`."""
    about = {
        "format": FORMAT,
        "kilocam": __version__,
        "shards": backup.shards,
        "made": backup.made,
        "database": backup.database,
        "dump": backup.dump,
        "footage_bytes": backup.footage_bytes,
        "footage_paths": [*map(str, backup.footage_paths)],
        "series": backup.series,
        "number": backup.number,
        "checksums": backup.checksums,
    }
    write_atomic(backup.folder / ABOUT, json.dumps(about, indent=1) + "\n")


def read_backup(folder: Path) -> Backup:
    """Read the description of a backup.

    Raises:
        ConfigError: the folder has no complete backup, or a newer version made it.
    """
    try:
        about = json.loads((folder / ABOUT).read_text())
        found = int(about["format"])
        backup = Backup(
            folder=folder,
            made=str(about["made"]),
            database=bool(about["database"]),
            dump=about.get("dump"),
            shards=dict(about.get("shards", {})),
            footage_bytes=about["footage_bytes"],
            checksums=dict(about.get("checksums", {})),
            footage_paths=tuple(map(Path, about.get("footage_paths", ()))),
            series=str(about.get("series", "")),
            number=int(about.get("number", 0)),
        )
    except OSError, ValueError, KeyError, TypeError:
        raise ConfigError(
            f"{folder} is not a complete backup of Kilocam: name the folder that contains {ABOUT}"
        ) from None
    if found > FORMAT:
        raise ConfigError(f"a newer Kilocam made the backup {folder}: upgrade this one")
    return backup
