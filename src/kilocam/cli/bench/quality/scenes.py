"""Test scenes from labelled footage, in which the labels tell what moves in each window.

A scene shows the median picture of a film with sensor noise. In some windows, part of the film
replaces it, over the whole picture or a region.
"""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from fractions import Fraction
from itertools import islice
from pathlib import Path

import numpy as np

from kilocam.cli.bench.quality.labelled_clips import clip_pictures, need_video
from kilocam.cli.bench.quality.labels import Labels
from kilocam.core import group_values
from kilocam.core.types.geometry import WHOLE_PICTURE, Box, iou, middle_of
from kilocam.media.codecs import FileTrack, PictureArray, VideoEncoding, encode_media

WINDOW_S = 2
QUIET_FIRST = 180
"""Number of quiet windows at the start."""
QUIET_BETWEEN = 2
"""Number of quiet windows after each moving part."""
MOVED_OVERLAP = 0.7
"""An object moves if its first and last box in a window overlap less than this, as in the audit."""
_FIELDS = 16
_HEIGHT = 360


@dataclass(frozen=True, slots=True, kw_only=True)
class ScenePart:
    """A region of the picture that shows the film for some periods."""

    name: str
    region: Box
    stretches: tuple[range, ...]
    """Picture numbers in the film; each range consists of whole windows."""


@dataclass(frozen=True, slots=True, kw_only=True)
class ScenePlace:
    """A camera position."""

    name: str
    labels: str
    """Name of the label file, which names the film."""
    first: int
    last: int
    """The last picture of the shot. Its median picture is the background."""
    every: int
    """Only every n-th picture is used, which defines the frame rate."""
    parts: tuple[ScenePart, ...]
    repeats: int
    """How often each period is shown, each time with different noise."""


@dataclass(frozen=True, slots=True, kw_only=True)
class WindowTruth:
    """Content of a window."""

    part: str
    """Name of the visible part; empty if the scene is quiet."""
    moving: bool
    """Whether something moves according to the labels."""


@dataclass(frozen=True, slots=True, kw_only=True)
class SensorNoise:
    """Sensor noise and bit rate of a camera."""

    name: str
    sigma: float
    bitrate_kbps: int | None
    """Constant bit rate; None for constant quality with a variable bit rate."""


@dataclass(frozen=True, slots=True, kw_only=True)
class LabelledScene:
    """The video of a scene and the content of each window."""

    place: str
    sensor: str
    video: FileTrack
    shown: tuple[WindowTruth, ...]
    quiet_first: int = QUIET_FIRST
    """Number of quiet windows at the start. In the first half of them, the analysis learns the
    camera."""


_CAMPUS = (range(120), range(540, 700))
_STREET = (range(137, 187),)
PLACES = (
    ScenePlace(
        name="campus", labels="campus", first=0, last=794, every=1, repeats=1,
        parts=(
            ScenePart(name="all of it", region=WHOLE_PICTURE, stretches=_CAMPUS),
            ScenePart(name="path on the left, walkers an eighth of the height",
                 region=(0.0, 0.2, 0.42, 0.27), stretches=_CAMPUS),
            ScenePart(name="lawn far away, a walker a sixteenth of the height",
                 region=(0.2, 0.02, 0.22, 0.19), stretches=(range(80, 120),)),
        ),
    ),
    ScenePlace(
        name="street behind a fence", labels="bikes", first=137, last=186, every=2, repeats=4,
        parts=(
            ScenePart(name="all of it", region=WHOLE_PICTURE, stretches=_STREET),
            ScenePart(name="cars far away", region=(0.47, 0.33, 0.53, 0.3), stretches=_STREET),
        ),
    ),
)  # fmt: skip
SENSORS = (
    SensorNoise(name="sigma 2, variable", sigma=2.0, bitrate_kbps=None),
    SensorNoise(name="sigma 2, constant", sigma=2.0, bitrate_kbps=256),
    SensorNoise(name="sigma 4.5, variable", sigma=4.5, bitrate_kbps=None),
    SensorNoise(name="sigma 4.5, constant", sigma=4.5, bitrate_kbps=256),
)
"""The noise differs from that for which the activity threshold was tuned."""


def scenes(
    place: ScenePlace, labels: Labels, cache: Path, codec: type[VideoEncoding] = VideoEncoding
) -> Iterator[LabelledScene]:
    """Create the scene of a place for each sensor; the videos are cached.

    Raises:
        ConfigError: the footage has not been downloaded.
    """
    take = film_of(place, labels, cache)
    background = np.median(take[:: max(1, len(take) // 64)], axis=0).astype(np.uint8)
    plan = [(part, some) for part in place.parts for some in part.stretches] * place.repeats
    length = WINDOW_S * labels.fps
    shown = [WindowTruth(part="", moving=False)] * QUIET_FIRST
    for part, stretch in plan:
        shown += [
            WindowTruth(part=part.name, moving=moves(labels, part, stretch[at : at + length]))
            for at in range(0, len(stretch), length)
        ]
        shown += [WindowTruth(part="", moving=False)] * QUIET_BETWEEN
    height, width = background.shape[:2]
    for sensor in SENSORS:
        encoding = codec(
            width=width,
            height=height,
            fps=Fraction(labels.fps, place.every),
            key_interval_s=WINDOW_S,
            bitrate_kbps=sensor.bitrate_kbps,
            strict_cbr=sensor.bitrate_kbps is not None,
        )
        clean = _clean(place, plan, take, background, length)
        video = encode_media(
            place.name,
            noisy(clean, sensor.sigma),
            encoding=encoding,
            cache=cache / "footage",
            cache_key=f"scene {QUIET_FIRST} {place} {sensor}",
        ).video
        yield LabelledScene(
            place=place.name,
            sensor=sensor.name,
            video=need_video(video, labels.film),
            shown=tuple(shown),
        )


def moves(labels: Labels, part: ScenePart, numbers: range) -> bool:
    """Whether something moves in a region during these pictures of the film."""
    pictures = (each for span in labels.spans for each in span.pictures if each.number in numbers)
    objects = (each for picture in pictures for each in picture.seen)
    seen = group_values((e.id, e.box) for e in objects if _mostly_in(e.box, part.region))
    return any(
        len(boxes) == 1 or iou(boxes[0], boxes[-1]) < MOVED_OVERLAP for boxes in seen.values()
    )


def _mostly_in(box: Box, region: Box) -> bool:
    x, y = middle_of(box)
    return region[0] <= x < region[0] + region[2] and region[1] <= y < region[1] + region[3]


def film_of(place: ScenePlace, labels: Labels, cache: Path) -> list[PictureArray]:
    """The pictures of a place's shot, with a height of at most 360."""
    taken: list[PictureArray] = []
    for picture in islice(clip_pictures(labels.film, cache), place.first, place.last + 1):
        across, down = picture.display_size
        height = min(down, _HEIGHT)
        taken.append(picture.rgb(round(across * height / down / 2) * 2, height))
    return taken


def _clean(
    place: ScenePlace,
    plan: Sequence[tuple[ScenePart, range]],
    take: Sequence[PictureArray],
    background: PictureArray,
    length: int,
) -> Iterator[PictureArray]:
    """The pictures without noise, and one more that ends the last window."""
    height, width = background.shape[:2]
    yield from (background for _ in range(0, QUIET_FIRST * length, place.every))
    for part, stretch in plan:
        x, y, w, h = part.region
        rows = slice(round(y * height), round((y + h) * height))
        columns = slice(round(x * width), round((x + w) * width))
        for number in stretch[:: place.every]:
            picture = background.copy()
            picture[rows, columns] = take[number - place.first][rows, columns]
            yield picture
        yield from (background for _ in range(0, QUIET_BETWEEN * length, place.every))
    yield background


def noisy(clean: Iterator[PictureArray], sigma: float) -> Iterator[PictureArray]:
    """Add sensor noise.

    It uses a few noise patterns with random shifts. For an encoder they are as unpredictable as new
    noise.
    """
    random = np.random.default_rng(7)
    fields: list[np.ndarray[tuple[int, ...], np.dtype[np.int16]]] = []
    for picture in clean:
        if not fields:
            shape = (*picture.shape[:2], 1)
            fields = [
                random.normal(0, sigma, shape).round().astype(np.int16) for _ in range(_FIELDS)
            ]
        field = np.roll(
            fields[random.integers(_FIELDS)], tuple(random.integers(picture.shape[:2])), axis=(0, 1)
        )
        yield np.clip(picture.astype(np.int16) + field, 0, 255).astype(np.uint8)
