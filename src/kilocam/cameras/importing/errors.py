"""The errors of imports."""

from kilocam.core import KilocamError


class ImportingError(KilocamError):
    """Base of this package's errors."""


class UploadNotFound(ImportingError):
    """The tenant has no such upload."""


class VideoRefused(ImportingError):
    """The file is no video that can be imported."""


class NoRoomForImport(ImportingError):
    """Other footage would have to be deleted for it."""


class ImportUnavailable(ImportingError):
    """A disk, a process or a machine has failed; another attempt may succeed."""


def missing_upload(id_: str) -> UploadNotFound:
    """The error for an unknown id."""
    return UploadNotFound(
        f"upload {id_[:40]!r} does not exist: it was imported or has expired; upload the file again"
    )
