"""Finds the videos of a folder, and reads the paths of Frigate's recordings."""

import os
import re
from collections import Counter
from pathlib import Path

from kilocam.core import ConfigError, KilocamError
from kilocam.fleet.camera_details import convert_id

VIDEO_SUFFIXES = frozenset({
    ".mp4", ".m4v", ".mov", ".3gp", ".mkv", ".webm", ".avi", ".ts", ".mts", ".m2ts", ".dav",
    ".h264", ".264", ".h265", ".265", ".hevc", ".mpg", ".mpeg", ".vob", ".mod", ".asf", ".wmv",
    ".flv",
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


def find_videos(path: Path, left_out: Counter[str] | None = None) -> list[Path]:
    """A file itself, or the videos in a folder and below it, in the order of their names.

    `left_out` counts the other files by their kind. Among them are hidden files, and the previews
    and exports beside Frigate's recordings.

    Raises:
        ConfigError: the path does not exist.
        KilocamError: a folder cannot be read, or there is no video.
    """
    if not path.exists():
        raise ConfigError(f"file {path} does not exist: name a video, or a folder of videos")
    if not path.is_dir():
        return [path]
    videos, left_out = list[Path](), Counter() if left_out is None else left_out
    for folder, folders, names in os.walk(path, onerror=_refuse_folder):
        unwanted = {"clips", "exports"} if {"recordings", "clips"} <= set(folders) else set()
        # A Synology keeps small copies of videos in `@eaDir`.
        for name in [each for each in folders if each[0] in ".@" or each in unwanted]:
            folders.remove(name)
            left_out[f"in {name}/"] += sum(len(each[2]) for each in os.walk(Path(folder, name)))
        for file in (Path(folder, name) for name in names):
            kind = "hidden" if file.name[0] == "." else file.suffix.lower() or "without a suffix"
            if kind in VIDEO_SUFFIXES:
                videos.append(file)
            else:
                left_out[kind] += 1
    if not videos:
        problem = f"has no video among its {left_out.total()} files, by their suffixes"
        raise KilocamError(f"folder {path} {problem}: name a file to try it all the same")
    return sorted(videos, key=_natural_order)


def _refuse_folder(error: OSError) -> None:
    if Path(error.filename).name != "lost+found":
        raise KilocamError(f"folder {error.filename} cannot be read: {error.strerror}")


def _natural_order(path: Path) -> str:
    """`part2` comes before `part10`."""
    return re.sub(r"\d+", lambda number: number[0].zfill(20), str(path).casefold())
