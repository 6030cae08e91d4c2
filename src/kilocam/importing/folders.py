"""Finds the videos of a folder, and reads the paths of Frigate's recordings."""

import os
import re
from pathlib import Path

from kilocam.core import ConfigError, KilocamError
from kilocam.fleet.camera_details import convert_id

VIDEO_SUFFIXES = frozenset({
    ".mp4", ".m4v", ".mov", ".3gp", ".mkv", ".webm", ".avi", ".ts", ".mts", ".m2ts", ".dav",
    ".h264", ".264", ".h265", ".265", ".hevc",
})  # fmt: skip
FRIGATE_PATH = re.compile(
    r"(?:^|/)(?P<year>\d{4})-(?P<month>\d\d)(?P<layout>[-/])(?P<day>\d\d)/(?P<hour>\d\d)"
    r"/(?P<camera>[\w-]+)/(?P<minute>\d\d)\.(?P<second>\d\d)\.mp4$",
    re.ASCII,
)
"""With `-` before the day the time is UTC. Older releases wrote `/`, and the local time."""


def frigate_camera(name: str) -> str | None:
    """The camera's id if the path is that of a recording of Frigate."""
    found = FRIGATE_PATH.search(name.replace("\\", "/"))
    return convert_id(found["camera"]) if found else None


def find_videos(path: Path) -> list[Path]:
    """A file itself, or the videos in a folder and below it, in the order of their names.

    Hidden files are left out. So are the previews and exports beside Frigate's recordings.

    Raises:
        ConfigError: the path does not exist.
        KilocamError: a folder cannot be read, or there is no video.
    """
    if not path.exists():
        raise ConfigError(f"file {path} does not exist: name a video, or a folder of videos")
    if not path.is_dir():
        return [path]
    videos: list[Path] = []
    for folder, folders, names in os.walk(path, onerror=_refuse_folder):
        unwanted = {"clips", "exports"} if {"recordings", "clips"} <= set(folders) else set()
        # A Synology keeps small copies of videos in `@eaDir`.
        folders[:] = [each for each in folders if each[0] not in ".@" and each not in unwanted]
        files = (Path(folder, name) for name in names if not name.startswith("."))
        videos += [each for each in files if each.suffix.lower() in VIDEO_SUFFIXES]
    if not videos:
        raise KilocamError(f"folder {path} has no video: MP4, MOV, MKV, AVI, TS and DAV are read")
    return sorted(videos, key=_natural_order)


def _refuse_folder(error: OSError) -> None:
    if Path(error.filename).name != "lost+found":
        raise KilocamError(f"folder {error.filename} cannot be read: {error.strerror}")


def _natural_order(path: Path) -> str:
    """`part2` comes before `part10`."""
    return re.sub(r"\d+", lambda number: number[0].zfill(20), str(path).casefold())
