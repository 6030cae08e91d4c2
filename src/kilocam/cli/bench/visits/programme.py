"""Cuts films into what their cameras send: the empty scene again and again, and each take once.

Pictures are never encoded again, so analysis sees the packets of the original camera.
"""

import heapq
from collections.abc import Sequence
from dataclasses import dataclass, replace
from fractions import Fraction
from itertools import cycle, pairwise
from pathlib import Path

from kilocam.cameras.simulate import CameraGroup, SimulatedFleet
from kilocam.cli.bench.visits.labels import LabelledFilm, LabelledTake
from kilocam.cli.bench.visits.scoring import PlayedFilm
from kilocam.core import ConfigError
from kilocam.media.codecs import FileSample, FileTrack, MediaFile, open_media, open_raw_video

MAX_FILE_BYTES = 500_000_000
"""All footage is held in memory."""
RAW_SUFFIXES = (".h264", ".264", ".h265", ".265", ".hevc")
_SPARE_S = 30.0
"""Further footage, so that no camera begins its takes again before the end."""
_STAGGER_S = 2.0
"""The key frames of the cameras are spread over this time."""
SUB_LATER_S = 0.05
"""The key frames of a sub stream lag behind those of its main stream by this time."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Pace:
    """When the takes are played."""

    lead_s: float = 80.0
    """Of empty scene before the first take, in which Kilocam learns the cameras."""
    rest_s: float = 60.0
    """Between two takes of a camera."""
    tail_s: float = 20.0
    """After the last take, for late events."""
    at_once: int = 3
    """Cameras that play a take at the same time."""


@dataclass(frozen=True, slots=True)
class Clip:
    """Pictures from a key frame on; times are ticks from that key frame."""

    samples: tuple[FileSample, ...]
    ticks: int


@dataclass(frozen=True, slots=True, kw_only=True)
class CutFilm:
    """A film in its parts."""

    labels: LabelledFilm
    track: FileTrack
    empty: tuple[Clip, ...]
    """The GOPs of the empty scene."""
    takes: tuple[Clip, ...]

    @property
    def take_lengths_s(self) -> list[float]:
        """The length of each take."""
        return [take.ticks / self.track.clock_rate for take in self.takes]

    def compose(self, due_s: Sequence[float], length_s: float) -> tuple[MediaFile, list[float]]:
        """Footage of at least a length, and the start of each take: a key frame after it is due."""
        rate, empty = self.track.clock_rate, cycle(self.empty)
        samples: list[FileSample] = []
        starts_s: list[float] = []
        now = 0
        while len(starts_s) < len(self.takes) or now < length_s * rate:
            number = len(starts_s)
            if number < len(self.takes) and now >= due_s[number] * rate:
                starts_s.append(now / rate)
                clip, empty = self.takes[number], cycle(self.empty)
            else:
                clip = next(empty)
            samples += _shift(clip.samples, now)
            now += clip.ticks
        video = replace(self.track, samples=tuple(samples), duration=now)
        return MediaFile(name="film", video=video, audio=None), starts_s

    def uncut(self) -> CutFilm:
        """The film as it is: one take, with each visit at its time in the file."""
        track, visits = self.track, []
        first = next(number for number, sample in enumerate(track.samples) if sample.key)
        for take in self.labels.takes:
            start = track.samples[take.pictures[0] if take.pictures else first]
            at_s = (start.pts - track.samples[first].pts) / track.clock_rate
            for each in take.visits:
                times = {"first": at_s + each.first, "last": at_s + each.last}
                visits.append(each.model_copy(update=times))
        labels = self.labels.model_copy(update={"takes": (LabelledTake(visits=tuple(visits)),)})
        return replace(self, labels=labels, takes=(cut_clip(track, first, len(track.samples)),))

    def played(self, epoch_s: float, starts_s: Sequence[float]) -> PlayedFilm:
        """The times of its takes, if the footage of `compose` begins at a Unix time."""
        takes = zip(starts_s, self.take_lengths_s, strict=True)
        return PlayedFilm(
            labels=self.labels,
            takes=[(epoch_s + at, epoch_s + at + take_s) for at, take_s in takes],
        )


@dataclass(frozen=True, slots=True, kw_only=True)
class Programme:
    """A camera for each film."""

    films: Sequence[CutFilm]
    fleet: SimulatedFleet
    """The main streams, then the sub streams if there are any."""
    starts_s: Sequence[Sequence[float]]
    """The times in each camera's footage at which its takes start."""
    lead_s: float
    length_s: float

    @classmethod
    def compose(
        cls, films: Sequence[CutFilm], pace: Pace, sub_streams: Sequence[CutFilm] = ()
    ) -> Programme:
        """Let the films take turns; `sub_streams` are the same films with smaller pictures."""
        due_s = plan_takes([film.take_lengths_s for film in films], pace)
        footage_s = _last_end_s(films, due_s) + pace.tail_s + _SPARE_S
        groups, starts_s = [], []
        for number, film in enumerate(films):
            footage, starts = film.compose(due_s[number], footage_s)
            groups.append(CameraGroup(source=footage, phase_s=_phase_s(number)))
            starts_s.append(starts)
        for number, film in enumerate(sub_streams):
            footage, _ = film.compose(due_s[number], footage_s)
            groups.append(CameraGroup(source=footage, phase_s=_phase_s(number) - SUB_LATER_S))
        return cls(
            films=films,
            fleet=SimulatedFleet(groups=groups),
            starts_s=starts_s,
            lead_s=pace.lead_s,
            length_s=_last_end_s(films, starts_s) + pace.tail_s,
        )

    def played(self, epochs_s: Sequence[float]) -> list[PlayedFilm]:
        """The times of all takes, if each camera's footage began at these Unix times."""
        cameras = zip(self.films, epochs_s, self.starts_s, strict=True)
        return [film.played(epoch_s, starts_s) for film, epoch_s, starts_s in cameras]


def _phase_s(number: int) -> float:
    """By the golden ratio: even steps could put all key frames just after a recorder's reads."""
    return _STAGGER_S * (number * 0.618 % 1)


def _last_end_s(films: Sequence[CutFilm], starts_s: Sequence[Sequence[float]]) -> float:
    pairs = zip(films, starts_s, strict=True)
    return max(starts[-1] + film.take_lengths_s[-1] for film, starts in pairs)


def cut_film(folder: Path, film: LabelledFilm, *, needs_empty: bool = True) -> CutFilm:
    """Read a film and cut it as its labels say; `needs_empty`: its empty scene will be played.

    Raises:
        ConfigError: the file cannot be read, or does not fit its labels.
    """
    return cut_track(_read_video(folder / film.file, film), film, needs_empty=needs_empty)


def cut_track(track: FileTrack, film: LabelledFilm, *, needs_empty: bool = True) -> CutFilm:
    """The same for a film that is read already."""
    count = len(track.samples)
    keys = [number for number, sample in enumerate(track.samples) if sample.key]
    if not keys:
        raise ConfigError(f"film {film.name}: {film.file} has no key frame; choose another file")
    empty = film.empty or (keys[0], [*keys, count][1])
    ranges = [take.pictures or (keys[0], count) for take in film.takes]
    for first, end in (empty, *ranges):
        if end > count:
            raise ConfigError(f"film {film.name}: has only {count} pictures, not {end}")
        if first not in keys:
            nearest = min(keys, key=lambda key: abs(key - first))
            raise ConfigError(
                f"film {film.name}: picture {first} is no key frame; begin at {nearest}"
            )
    borders = [*(key for key in keys if empty[0] <= key < empty[1]), empty[1]]
    cut = CutFilm(
        labels=film,
        track=track,
        empty=tuple(cut_clip(track, *gop) for gop in pairwise(borders)),
        takes=tuple(cut_clip(track, *pictures) for pictures in ranges),
    )
    _check_times(cut, needs_empty=needs_empty)
    return cut


def plan_takes(lengths_s: Sequence[Sequence[float]], pace: Pace) -> list[list[float]]:
    """When each take of each film is due. Long films go first, so that the run ends early."""
    due_s: list[list[float]] = [[] for _ in lengths_s]
    turns = sorted(
        (number, -sum(lengths), film)
        for film, lengths in enumerate(lengths_s)
        for number in range(len(lengths))
    )
    free_s = [pace.lead_s] * pace.at_once
    for number, _, film in turns:
        start_s = heapq.heappop(free_s)
        if number:
            start_s = max(start_s, due_s[film][-1] + lengths_s[film][number - 1] + pace.rest_s)
        due_s[film].append(start_s)
        heapq.heappush(free_s, start_s + lengths_s[film][number])
    return due_s


def _read_video(path: Path, film: LabelledFilm) -> FileTrack:
    if path.is_file() and path.stat().st_size > MAX_FILE_BYTES:
        raise ConfigError(
            f"film {film.name}: {film.file} has over {MAX_FILE_BYTES // 10**6} MB; "
            "cut out the minutes with visits"
        )
    if path.suffix.lower() in RAW_SUFFIXES:
        if film.fps is None:
            raise ConfigError(f"film {film.name}: a raw stream has no times; give its fps")
        return open_raw_video(path, Fraction(film.fps).limit_denominator(1001))
    video = open_media(path).video
    if video is None:
        raise ConfigError(f"film {film.name}: {film.file} has no video; choose another file")
    return video


def cut_clip(track: FileTrack, first: int, end: int) -> Clip:
    """The pictures [first, end) of a track; the first is a key frame."""
    start = track.samples[first].pts
    until = min((sample.pts for sample in track.samples[end : end + 1]), default=track.duration)
    return Clip(tuple(_shift(track.samples[first:end], -start)), until - start)


def _shift(samples: Sequence[FileSample], ticks: int) -> list[FileSample]:
    return [replace(each, pts=each.pts + ticks, dts=each.dts + ticks) for each in samples]


def _check_times(cut: CutFilm, *, needs_empty: bool) -> None:
    film = cut.labels
    if any(clip.ticks <= 0 for clip in (*cut.empty, *cut.takes)):
        raise ConfigError(f"film {film.name}: its times do not advance; choose another file")
    for take, length_s in zip(film.takes, cut.take_lengths_s, strict=True):
        for visit in take.visits:
            if visit.first >= length_s:
                raise ConfigError(
                    f"film {film.name}: a visit begins at {visit.first:g} s, after the end at "
                    f"{length_s:g} s; give its times in seconds"
                )
            repeated_s = cut.empty[0].ticks / cut.track.clock_rate
            if needs_empty and not (film.empty or take.pictures) and visit.first < repeated_s:
                raise ConfigError(
                    f"film {film.name}: its first {repeated_s:g} s are repeated as the empty "
                    "scene, but have a visit; begin the film earlier, or give empty"
                )
