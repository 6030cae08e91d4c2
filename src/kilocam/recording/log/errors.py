"""Errors of the log.

KilocamError
├── ConfigError             (core) a storage path cannot be used; the text has cause and remedy
│   └── DiskMissing         the disk of a path is not mounted, or another disk is
└── LogError                a file of the log cannot be used
    ├── FootageAway         the machine or object store with a record no longer answers
    ├── FootageLocked       the key of encrypted footage was destroyed or is missing
    └── FormatError         bytes are not a valid record; `file` and `offset` say where
"""

from pathlib import Path

from kilocam.core import ConfigError, KilocamError


class DiskMissing(ConfigError):
    """The disk of a storage path is not mounted, or another disk is. It may be mounted later."""

    def __init__(self, path: Path, reason: str) -> None:
        super().__init__(f"storage path {path}: {reason}")
        self.path = path


class LogError(KilocamError):
    """A file of the log cannot be used."""


class FootageAway(LogError):
    """The machine or the object store with a record no longer answers; try again later."""


class FootageLocked(LogError):
    """The key of encrypted footage was destroyed, or is not on this machine."""


class FormatError(LogError):
    """Bytes are not a valid record of the log."""

    def __init__(self, text: str, file: Path | None = None, offset: int = 0) -> None:
        place = f"{file} at byte {offset}: " if file else ""
        super().__init__(f"{place}{text}")
        self.reason = text
        self.file = file
        self.offset = offset
