"""The section `backup`."""

from typing import Annotated

from pydantic import Field

from kilocam.core.settings.fields import TIME_OF_DAY, Section, written_as

_WHOLE_PATH = written_as(r"(/[^\0]*)?", "{!r} is no whole path: write it as /mnt/nas/backups")


class BackupSettings(Section):
    """A backup in each night."""

    path: Annotated[str, _WHOLE_PATH] = ""
    """Folder for the backups, best on another disk. Default: no backups are made."""
    at: Annotated[str, TIME_OF_DAY] = "03:00"
    """Time of day in the site's time zone. A backup that was missed follows at the next start."""
    keep: Annotated[int, Field(ge=1, le=1000)] = 7
    """Number of backups that stay. An old one is deleted only after a new one is verified."""
    footage: bool = False
    """Add all recordings to each backup."""
