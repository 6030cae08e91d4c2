"""Gives each file its camera and its start, before anything is sent."""

import sys
from collections import Counter
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field, replace
from datetime import timedelta, tzinfo
from itertools import groupby, pairwise
from pathlib import Path

import click

from kilocam.cameras.importing.camera_names import suggest_camera
from kilocam.cameras.importing.folders import find_videos, frigate_camera
from kilocam.cameras.importing.start_times import (
    StartCandidate,
    find_start,
    format_start,
    parse_start,
)
from kilocam.cli.api_client import one_line
from kilocam.cli.progress_line import ProgressLine
from kilocam.core import (
    MINUTE_US,
    SECOND_US,
    ConfigError,
    KilocamError,
    check_id,
    format_size,
    now_us,
)
from kilocam.fleet.camera_details import convert_id
from kilocam.media.codecs import VideoFileError, describe_video_file

_MAX_LINES = 20
"""Files of one camera that are listed."""
_MAX_OVERLAP_US = 2 * SECOND_US
"""Names have whole seconds, so neighbours overlap a little."""
_ORIGINS = {
    "name": "its name",
    "metadata": "its metadata",
    "frigate": "Frigate's folders",
    "file": "its last change",
}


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

    @property
    def tells_time(self) -> bool:
        """False if it has only the date of its last change, which a copy may have lost."""
        return self.candidates[0].origin != "file"

    def read_like(self, other: StartCandidate) -> StartCandidate | None:
        """Its candidate with the origin and the reading of another file's."""
        wanted = _describe_origin(other)
        return next((each for each in self.candidates if _describe_origin(each) == wanted), None)

    def beginning_at(self, start: StartCandidate) -> PlannedFile:
        """The file with one of its candidates as the start."""
        return replace(self, start_us=start.start_us, origin=_describe_origin(start))


@dataclass(slots=True)
class ImportPlan:
    """The files of one command; `problems` has a line for each one that cannot be imported."""

    zone: tzinfo
    fps: float | None = None
    files: list[PlannedFile] = field(default_factory=list)
    problems: list[str] = field(default_factory=list)
    left_out: Counter[str] = field(default_factory=Counter)
    """The other files of the folder, by their kind."""

    def read(self, path: Path, camera: str | None = None, start: str | None = None) -> None:
        """Read a file or a folder; `start` is that of its earliest file.

        Raises:
            ConfigError: `camera` or `start` do not fit.
            KilocamError: no file can be imported.
        """
        start_us = parse_start(start, self.zone) if start else None
        videos = _choose_cameras(path, camera and check_id("camera", camera), self.left_out)
        if start and path.is_dir() and any(map(_frigate_camera, videos)):
            raise ConfigError(
                f"{path} has Frigate's recordings with their times: leave out --start"
            )
        with ProgressLine() as progress:
            for number, (video, id_) in enumerate(videos.items()):
                progress.show_share(one_line(path), "reading", number / len(videos))
                name = one_line(video.relative_to(path) if path.is_dir() else video.name)
                try:
                    self.files.append(self._read_file(video, name, id_))
                except VideoFileError as error:
                    self.problems.append(one_line(error))
                except OSError as error:
                    self.problems.append(f"{name} cannot be read: {error.strerror}")
        if not self.files:
            raise KilocamError(self.problems[0])
        if start_us is not None:
            self.files = _place(self.files, start_us, "--start", is_of_first=False)

    def use_file_dates(self) -> None:
        """Let the files without any time end when they were last changed."""
        for number, file in enumerate(self.files):
            if not file.origin and not file.tells_time:
                self.files[number] = file.beginning_at(file.candidates[0])

    def ask_for_starts(self) -> None:
        """Ask for the starts that are not known. One answer holds for all files that it fits.

        Raises:
            ConfigError: there is no terminal to ask in, or all files end in the future.
        """
        while unknown := [each for each in self.files if not each.origin]:
            first = unknown[0]
            if isinstance(answer := self._ask(first, len(unknown) - 1), StartCandidate):
                placed = [e.beginning_at(own) for e in unknown if (own := e.read_like(answer))]
            else:
                alike = [each for each in unknown if each.tells_time == first.tells_time]
                placed = _place(alike, answer, "your answer", is_of_first=True)
            by_path = {each.path: each for each in placed}
            self.files = [by_path.get(each.path, each) for each in self.files]
        self._refuse_future()

    def by_camera(self) -> dict[str, list[PlannedFile]]:
        """The files of each camera, in order of time."""
        return _by_camera(self.files)

    def lines(self) -> Iterator[str]:
        """What will be stored, for the user to check."""
        if kinds := [f"{n} {kind}" for kind, n in (+self.left_out).most_common(_MAX_LINES)]:
            yield one_line(f"files left out: {self.left_out.total()} ({', '.join(kinds)})")
        for camera, files in self.by_camera().items():
            yield f"camera {camera}: {format_size(sum(each.size_bytes for each in files))}"
            if len(files) <= _MAX_LINES:
                yield from map(self._line, files)
            else:
                yield from (self._line(files[0]), f"  {len(files) - 2} more", self._line(files[-1]))
            if names := _first_overlap(files):
                yield (
                    f"  {names} overlap, and each moment is stored once: "
                    "import the files of each camera separately"
                )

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
        status = path.stat()
        end_us = min(now_us(), status.st_mtime_ns // 1000)
        by_date = StartCandidate((end_us - duration_us) // SECOND_US * SECOND_US, "file")
        file = PlannedFile(
            path=path,
            name=name,
            camera=camera,
            size_bytes=status.st_size,
            duration_us=duration_us,
            hidden_us=hidden_us,
            candidates=found.candidates or (by_date,),
        )
        best = [each for each in found.candidates if each.start_us == found.start_us]
        return file.beginning_at(best[0]) if best else file

    def _ask(self, file: PlannedFile, other_count: int) -> StartCandidate | int:
        offers = [
            f"{format_start(each.start_us, self.zone)} (by {_describe_origin(each)})"
            for each in file.candidates
        ]
        if not sys.stdin.isatty():
            doubt = f"may begin at {' or '.join(offers)}"
            doubt = doubt if file.tells_time else "does not tell its time"
            what = "the start of the earliest file" if self.files[1:] else "it"
            raise ConfigError(f'{file.name} {doubt}: give {what} as --start "2026-11-23 21:40:14"')
        others = f" The answer also counts for those like it among {other_count} more."
        click.echo(f"When does {file.name} begin?{others if other_count else ''}", err=True)
        numbers = {str(number): each for number, each in enumerate(file.candidates, 1)}
        for number, offer in zip(numbers, offers, strict=True):
            click.echo(f"  {number}: {offer}", err=True)
        question = "A number, or a time such as 2026-11-23 21:40:14"
        while (answer := click.prompt(question, err=True).strip()) not in numbers:
            try:
                return parse_start(answer, self.zone)
            except ConfigError as error:
                click.echo(error, err=True)
        return numbers[answer]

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


def _choose_cameras(path: Path, camera: str | None, left_out: Counter[str]) -> dict[Path, str]:
    """The camera of each video. `camera` selects one of several, or else takes all files."""
    root = one_line(path.resolve().name if path.is_dir() else path.stem)
    videos = {each: _frigate_camera(each) for each in find_videos(path, left_out)}
    is_frigate = len(set(filter(None, videos.values()))) > 1
    if path.is_dir() and not any(videos.values()):
        names = {e: suggest_camera(one_line(Path(root, e.relative_to(path)))) for e in videos}
        if len(set(names.values())) > 1:
            videos = {each: name or convert_id(root) for each, name in names.items()}
    known = sorted(set(filter(None, videos.values())))
    if camera in known and len(known) > 1:
        left_out["of other cameras"] += sum(own != camera for own in videos.values())
        return {each: own for each, own in videos.items() if own and own == camera}
    if camera and is_frigate:
        raise ConfigError(
            f"{path} has no recordings of camera {camera}: leave out --camera, or choose "
            f"one of {', '.join(known)}"
        )
    return {each: camera or own or convert_id(root) for each, own in videos.items()}


def _place(
    files: Sequence[PlannedFile], start_us: int, origin: str, *, is_of_first: bool
) -> list[PlannedFile]:
    """Let the first or else the earliest file begin at a time.

    Files that tell their times keep their distances. Others follow each other, by their names.
    """
    unclear = (each.candidates for each in files if not each.origin)
    nearest = min(next(unclear, files[0].candidates), key=lambda e: abs(e.start_us - start_us))
    timed = [
        each if each.origin else each.beginning_at(each.read_like(nearest) or each.candidates[0])
        for each in files
        if each.tells_time
    ]
    # Parts that were exported together have nearly the same time in their tags.
    by_tags = [each for each in timed if each.candidates[0].origin == "metadata"]
    if len(timed) == len(files) and not any(map(_first_overlap, _by_camera(by_tags).values())):
        by_us = start_us - (timed[0].start_us if is_of_first else min(e.start_us for e in timed))
        return [replace(each, start_us=each.start_us + by_us, origin=origin) for each in timed]
    placed, ends_us = [], dict[str, int]()
    for file in files:
        own_us = ends_us[file.camera] + file.hidden_us if file.camera in ends_us else start_us
        placed.append(replace(file, start_us=own_us, origin=origin))
        ends_us[file.camera] = own_us + file.duration_us
    return placed


def _by_camera(files: Sequence[PlannedFile]) -> dict[str, list[PlannedFile]]:
    ordered = sorted(files, key=lambda file: (file.camera, file.start_us))
    return {id_: list(own) for id_, own in groupby(ordered, lambda file: file.camera)}


def _describe_origin(start: StartCandidate) -> str:
    return ", ".join(filter(None, (_ORIGINS[start.origin], start.reading)))


def _first_overlap(files: Sequence[PlannedFile]) -> str:
    """The names of two files that show the same time; empty if there are none."""
    overlaps = (
        f"{before.name} and {after.name}"
        for before, after in pairwise(files)
        if before.start_us + before.duration_us - after.start_us >= _MAX_OVERLAP_US
    )
    return next(overlaps, "")
