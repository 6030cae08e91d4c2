"""Gives each file its camera and its start, before anything is sent."""

import sys
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field, replace
from datetime import timedelta, tzinfo
from itertools import groupby, pairwise
from pathlib import Path

import click

from kilocam.cli.api_client import one_line
from kilocam.cli.progress_line import ProgressLine
from kilocam.core import ConfigError, KilocamError, check_id, now_us
from kilocam.core.units import MINUTE_US, SECOND_US, format_size
from kilocam.fleet.camera_details import convert_id
from kilocam.importing.folders import find_videos, frigate_camera
from kilocam.importing.start_times import StartCandidate, find_start, format_start, parse_start
from kilocam.media import VideoFileError, describe_video_file

_MAX_LINES = 20
"""Files of one camera that are listed."""
_MAX_OVERLAP_US = 2 * SECOND_US
"""Names have whole seconds, so neighbours overlap a little."""
_ORIGINS = {"name": "its name", "metadata": "its metadata", "frigate": "Frigate's folders"}


@dataclass(frozen=True, slots=True, kw_only=True)
class PlannedFile:
    """A video to import. While `origin` is empty, its start is not known."""

    path: Path
    name: str
    camera: str
    size_bytes: int
    duration_us: int
    candidates: tuple[StartCandidate, ...]
    hidden_us: int = 0
    """Pictures that players hide are stored before the start; `duration_us` is without them."""
    start_us: int = 0
    origin: str = ""

    def beginning_at(self, start: StartCandidate) -> "PlannedFile":
        """The file with one of its candidates as the start."""
        return replace(self, start_us=start.start_us, origin=_describe_origin(start))


@dataclass(slots=True)
class ImportPlan:
    """The files of one command; `problems` has a line for each one that cannot be imported."""

    zone: tzinfo
    fps: float | None = None
    files: list[PlannedFile] = field(default_factory=list)
    problems: list[str] = field(default_factory=list)

    def read(self, path: Path, camera: str | None = None, start: str | None = None) -> None:
        """Read a file or a folder. With `start`, its files follow each other from that time on.

        Raises:
            ConfigError: `camera` or `start` do not fit.
            KilocamError: no file can be imported.
        """
        start_us = parse_start(start, self.zone) if start else None
        videos = _choose_cameras(path, camera and check_id("camera", camera))
        if start and path.is_dir() and any(map(_frigate_camera, videos)):
            raise ConfigError(
                f"{path} has Frigate's recordings with their times: leave out --start"
            )
        with ProgressLine() as progress:
            for number, (video, id_) in enumerate(videos.items()):
                progress.show_share(one_line(path), "reading", number / len(videos))
                name = one_line(video.relative_to(path) if path.is_dir() else video.name)
                try:
                    file = self._read_file(video, name, id_)
                except VideoFileError as error:
                    self.problems.append(one_line(error))
                except OSError as error:
                    self.problems.append(f"{name} cannot be read: {error.strerror}")
                else:
                    if start_us is not None:
                        start_us += file.hidden_us if self.files else 0
                        file = replace(file, start_us=start_us, origin="--start")
                        start_us += file.duration_us
                    self.files.append(file)
        if not self.files:
            raise KilocamError(self.problems[0])

    def use_file_dates(self) -> None:
        """Let the files without any time end when they were last changed."""
        for number, file in enumerate(self.files):
            if not (file.origin or file.candidates):
                end_us = min(now_us(), file.path.stat().st_mtime_ns // 1000)
                start_us = (end_us - file.duration_us) // SECOND_US * SECOND_US
                self.files[number] = replace(file, start_us=start_us, origin="its last change")

    def ask_for_starts(self) -> None:
        """Ask for the starts that are not known. One choice holds for all files with that doubt.

        Raises:
            ConfigError: there is no terminal to ask in, or all files end in the future.
        """
        choices: dict[tuple[str, ...], int] = {}
        for number, file in enumerate(self.files):
            if file.origin:
                continue
            doubt = tuple(map(_describe_origin, file.candidates))
            starts = [each.start_us for each in file.candidates]
            start_us = starts[choices[doubt]] if doubt in choices else self._ask(file)
            if start_us in starts:
                choices[doubt] = starts.index(start_us)
                self.files[number] = file.beginning_at(file.candidates[choices[doubt]])
            else:
                self.files[number] = replace(file, start_us=start_us, origin="your answer")
        self._refuse_future()

    def by_camera(self) -> dict[str, list[PlannedFile]]:
        """The files of each camera, in order of time."""
        ordered = sorted(self.files, key=lambda file: (file.camera, file.start_us))
        return {id_: list(files) for id_, files in groupby(ordered, lambda file: file.camera)}

    def lines(self) -> Iterator[str]:
        """What will be stored, for the user to check."""
        for camera, files in self.by_camera().items():
            yield f"camera {camera}: {format_size(sum(each.size_bytes for each in files))}"
            if len(files) <= _MAX_LINES:
                yield from map(self._line, files)
            else:
                yield from (self._line(files[0]), f"  {len(files) - 2} more", self._line(files[-1]))
            yield from _warn_of_overlap(files)

    def _refuse_future(self) -> None:
        """The server would refuse their whole batch, and only after its upload."""
        files, self.files = self.files, []
        for file in files:
            if file.start_us + file.duration_us <= now_us() + MINUTE_US:
                self.files.append(file)
            else:
                self.problems.append(
                    f"{file.name} would end in the future: give an earlier --start, and check "
                    f"the time zone ({self.zone})"
                )
        if not self.files:
            raise ConfigError(self.problems[-1])

    def _read_file(self, path: Path, name: str, camera: str) -> PlannedFile:
        # Frigate writes 8,640 files a day for each camera, and their paths say enough.
        info = None if _frigate_camera(path) else describe_video_file(path, name, fps=self.fps)
        hidden_us = info.hidden_us if info else 0
        tags, duration_us = (info.metadata, info.duration_us - hidden_us) if info else ({}, 0)
        found = find_start(str(path.absolute()), tags, self.zone, now_us(), duration_us=duration_us)
        file = PlannedFile(
            path=path, name=name, camera=camera, size_bytes=path.stat().st_size,
            duration_us=duration_us, hidden_us=hidden_us, candidates=found.candidates,
        )  # fmt: skip
        best = [each for each in found.candidates if each.start_us == found.start_us]
        return file.beginning_at(best[0]) if best else file

    def _ask(self, file: PlannedFile) -> int:
        offers = [
            f"{format_start(each.start_us, self.zone)} (by {_describe_origin(each)})"
            for each in file.candidates
        ]
        if not sys.stdin.isatty():
            doubt = f"may begin at {' or '.join(offers)}" if offers else "does not tell its time"
            raise ConfigError(f'{file.name} {doubt}: give it as --start "2026-11-23 21:40:14"')
        click.echo(f"When does {file.name} begin?", err=True)
        numbers = {str(number): each for number, each in enumerate(file.candidates, 1)}
        for number, offer in zip(numbers, offers, strict=True):
            click.echo(f"  {number}: {offer}", err=True)
        question = f"{'A number, or a' if offers else 'A'} time such as 2026-11-23 21:40:14"
        while (answer := click.prompt(question, err=True).strip()) not in numbers:
            try:
                return parse_start(answer, self.zone)
            except ConfigError as error:
                click.echo(error, err=True)
        return numbers[answer].start_us

    def _line(self, file: PlannedFile) -> str:
        length = (
            f", lasts {format_length(file.duration_us / SECOND_US)}" if file.duration_us else ""
        )
        start = format_start(file.start_us, self.zone)
        return f"  {file.name} begins {start} (by {file.origin}){length}"


def format_length(seconds: float) -> str:
    """Hours, minutes and seconds: `0:01:05`."""
    return str(timedelta(seconds=round(seconds)))


def _frigate_camera(path: Path) -> str | None:
    return frigate_camera(str(path.absolute()))


def _choose_cameras(path: Path, camera: str | None) -> dict[Path, str]:
    """The camera of each video. Among several cameras of Frigate, `camera` selects one."""
    videos = {each: _frigate_camera(each) for each in find_videos(path)}
    known = sorted(set(filter(None, videos.values())))
    if camera and len(known) > 1:
        if camera not in known:
            raise ConfigError(
                f"{path} has no recordings of camera {camera}: leave out --camera, or choose "
                f"one of {', '.join(known)}"
            )
        return {each: camera for each, own in videos.items() if own == camera}
    default = convert_id(one_line(path.resolve().name if path.is_dir() else path.stem))
    return {each: camera or own or default for each, own in videos.items()}


def _describe_origin(start: StartCandidate) -> str:
    return ", ".join(filter(None, (_ORIGINS[start.origin], start.reading)))


def _warn_of_overlap(files: Sequence[PlannedFile]) -> Iterator[str]:
    for before, after in pairwise(files):
        if before.start_us + before.duration_us - after.start_us >= _MAX_OVERLAP_US:
            yield (
                f"  {before.name} and {after.name} overlap, and each moment is stored once: "
                "import the files of each camera separately"
            )
            return
