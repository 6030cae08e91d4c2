"""Keeps `storage.max_size` from shrinking where it stands for the size of a volume.

Kubernetes never shrinks a claim, but `helm rollback` brings back the size of an older revision.
"""

import logging
from contextlib import suppress

from kilocam.core.data_dir import DataDir
from kilocam.core.files import write_atomic
from kilocam.core.settings import Settings

_log = logging.getLogger(__name__)


def with_largest_size(settings: Settings, data: DataDir) -> Settings:
    """The settings with the largest limit of this data directory, if `storage.never_shrink` is set.

    Raises:
        ConfigError: the data directory cannot be used.
    """
    storage, largest = settings.storage, 0
    if not (storage.never_shrink and storage.max_size):
        return settings
    data.open()
    with suppress(OSError, ValueError):
        largest = int(data.largest_size.read_text())
    if largest < storage.max_size:
        try:
            write_atomic(data.largest_size, f"{storage.max_size}\n")
        except OSError as error:  # a recorder must start on a full disk, to free space there
            _log.warning("%s: %s; the next start tries again", data.largest_size, error.strerror)
        return settings
    return settings.model_copy(update={"storage": storage.model_copy(update={"max_size": largest})})
