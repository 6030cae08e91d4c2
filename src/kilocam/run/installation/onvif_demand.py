"""Tells the supervisor when this machine needs the process `onvif`."""

import json
from contextlib import suppress
from pathlib import Path

from kilocam.core.data_dir import DataDir


def assignment_versions(folder: Path) -> list[tuple[Path, int, int]]:
    """A value that changes whenever an assignment file does; it blocks."""
    versions = []
    for file in sorted(folder.glob("recorder-*.json")):
        with suppress(FileNotFoundError):
            stat = file.stat()
            versions.append((file, stat.st_mtime_ns, stat.st_ino))
    return versions


class OnvifDemand:
    """Looks into the assignment files when they have changed, without decrypting them."""

    def __init__(self, folder: Path) -> None:
        self._folder = folder
        self._seen: list[tuple[Path, int, int]] = []

    def has_appeared(self) -> bool:
        """Whether this machine has got a camera with `onvif_url`, or detections wait; it blocks."""
        try:
            if DataDir(self._folder.parent).waiting_detections.exists():
                return True
            versions = assignment_versions(self._folder)
            found = versions != self._seen and any(_has_onvif(file) for file, _, _ in versions)
        except OSError, ValueError, KeyError, TypeError, AttributeError:
            return False  # the recorder reports a damaged file
        self._seen = versions
        return found


def _has_onvif(file: Path) -> bool:
    text = file.read_text()
    return '"onvif_url"' in text and any(
        camera.get("options", {}).get("onvif_url") and not camera.get("elsewhere")
        for camera in json.loads(text)["cameras"]
    )
