"""A copy of the removed cameras, for recording the settings file's cameras without the database."""

import json
import logging
from collections.abc import Mapping

from kilocam.core import CameraKey
from kilocam.core.data_dir import DataDir
from kilocam.core.files import read_text_or_empty, write_atomic
from kilocam.core.settings import CameraSettings
from kilocam.fleet.removed_cameras import may_declare
from kilocam.run.installation.installation import Installation

_log = logging.getLogger(__name__)


def store_removed_cameras(data: DataDir, urls: Mapping[CameraKey, str]) -> None:
    """Replace the copy; the addresses have no credentials. It blocks, and a failure is logged."""
    text = json.dumps({str(key): url for key, url in sorted(urls.items())})
    if text != (read_text_or_empty(data.removed_cameras) or "{}"):
        try:
            write_atomic(data.removed_cameras, text)
        except OSError as error:
            _log.error("%s: %s; free disk space there", data.removed_cameras, error.strerror)


def list_recordable_cameras(installation: Installation) -> list[CameraSettings]:
    """The cameras of the settings file, except new ones with the id of a removed one."""
    try:
        urls = dict(json.loads(read_text_or_empty(installation.data.removed_cameras)))
    except ValueError, TypeError:  # missing or damaged; the control process decides soon
        urls = {}
    cameras = installation.settings.camera
    return [e for e in cameras if may_declare(e, urls.get(str(CameraKey(e.tenant, e.id))))]
