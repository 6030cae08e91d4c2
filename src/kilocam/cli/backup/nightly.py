"""The process of the nightly backup, and the test of its form. The request is on standard input."""

import json
import os
import shutil
import sys
import tempfile
from functools import partial
from pathlib import Path

import click

from kilocam.cli.backup.making import make_backup
from kilocam.cli.backup.series import check_place, extend_series
from kilocam.cli.check_result import CheckResult
from kilocam.core import ConfigError, KilocamError, format_size, format_time
from kilocam.core.files import write_atomic
from kilocam.run.installation.backup_state import BackupStateFile
from kilocam.run.installation.installation import Installation

_NICE = 10


def examine_backups(installation: Installation) -> CheckResult:
    """Do in the folder what a backup does there, or in its parent if it is still missing."""
    place, name = Path(installation.settings.backup.path), "backup folder"
    try:
        check_place(installation, place)
        existing = next(each for each in (place, *place.parents) if each.exists())
        with tempfile.TemporaryDirectory(prefix=".kilocam-trial-", dir=existing) as trial:
            (folder := Path(trial, "new")).mkdir()
            folder.chmod(0o700)
            write_atomic(folder / "file", name)
            folder.rename(Path(trial, "complete"))
        text = (
            f"{place} can be written, and has {format_size(shutil.disk_usage(existing).free)} free"
        )
    except ConfigError as error:
        return CheckResult(name=name, ok=False, text=str(error))
    except OSError as error:
        remedy = "mount its disk for writing, or name another folder"
        return CheckResult(name=name, ok=False, text=f"{place}: {error.strerror}", remedy=remedy)
    if (known := BackupStateFile(installation.data).read().places.get(place)) and known.made_us:
        text += f"; the last backup is of {format_time(known.made_us)}"
    return CheckResult(name=name, ok=True, text=text)


def main() -> None:
    """Make one backup as the settings say."""
    request = json.load(sys.stdin)
    os.nice(_NICE)
    installation = Installation.from_json(request["installation"])
    settings, say = installation.settings.backup, partial(click.echo, err=True)
    config = Path(request["config"]) if request["config"] else None
    make = partial(make_backup, installation, config=config, footage=settings.footage, say=say)
    try:
        place = Path(settings.path)
        made = extend_series(installation, place, settings.keep, make, say, is_nightly=True)
    except KilocamError as error:
        sys.exit(f"the nightly backup has failed: {error}")
    say(f"backup {made.folder} is complete")


if __name__ == "__main__":
    main()
