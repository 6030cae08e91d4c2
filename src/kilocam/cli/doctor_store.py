"""The check of `kilocam doctor` for the object store."""

from kilocam.cli.check_result import CheckResult
from kilocam.core.settings import StorageSettings
from kilocam.core.units import format_size
from kilocam.recording.object_store import Bucket, CatalogueReader, ObjectStoreError, try_store

_NAME = "object store"
_TIMEOUT_S = 10.0
_UPLOAD_TIMEOUT_S = 180.0


def examine_store(storage: StorageSettings) -> CheckResult:
    """Read the catalogue, and try each kind of request on objects that are deleted again."""
    # With repeats, like every other process: MinIO closes a connection after a refused write.
    bucket = Bucket.from_settings(storage, timeout_s=_TIMEOUT_S)
    uploads = Bucket.from_settings(storage, timeout_s=_UPLOAD_TIMEOUT_S)
    try:
        roots = CatalogueReader(bucket).refresh()
        warnings = try_store(bucket, uploads)
    except ObjectStoreError as error:
        text, _, remedy = str(error).removeprefix(f"{_NAME} ").partition("; ")
        return CheckResult(name=_NAME, ok=False, text=text, remedy=remedy)
    size = format_size(sum(root.size for root in roots.values()))
    text = f"{bucket.url} can be listed, written, read and deleted in; it has {size} of footage"
    return CheckResult(name=_NAME, ok=True, text=". Warning: ".join([text, *warnings]))
