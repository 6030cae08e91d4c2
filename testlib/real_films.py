"""Films with the sizes, codecs and bit rates of the cameras that people buy.

They show the empty campus with sensor noise. During a visit, a region of the real film replaces it.
Encoding takes some minutes; afterwards the films come from the cache.
"""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from fractions import Fraction
from functools import cache
from itertools import chain, islice
from typing import NamedTuple

import numpy as np
from av.video.frame import VideoFrame

from kilocam.analysis import cache_directory
from kilocam.cameras.simulate.demo_cameras import DemoFootage
from kilocam.cli.bench.quality.scenes import noisy
from kilocam.core.types.geometry import WHOLE_PICTURE, Box
from kilocam.media.codecs import (
    MediaFile,
    PictureArray,
    VideoEncoding,
    decode_pictures,
    encode_media,
)
from kilocam.media.codecs.file_transcoder import H265Encoding

FPS = 15
VISIT_S = 3
H264 = VideoEncoding(width=1920, height=1080, fps=Fraction(FPS), bitrate_kbps=4000)
H265 = H265Encoding(width=2560, height=1440, fps=Fraction(FPS), bitrate_kbps=3400)
SUB = VideoEncoding(width=640, height=360, fps=Fraction(FPS), bitrate_kbps=400)


class Light(NamedTuple):
    """A factor for the grey levels, and the sensor's noise in grey levels."""

    brightness: float
    sigma: float


DAY, NIGHT, GAIN = Light(1, 2.0), Light(0.35, 4.5), Light(0.8, 10.0)
"""`GAIN` is a night that the camera amplifies."""


@dataclass(frozen=True, slots=True)
class Visit:
    """People who are in view for some time."""

    region: Box
    first: int
    """The picture of the campus film with which it begins."""
    at: int = 0
    """The picture of the new film with which it begins."""
    seconds: int = VISIT_S

    def starting(self, at_s: float) -> Visit:
        """The same visit at another time."""
        return replace(self, at=round(at_s * FPS))


CROWD = Visit(WHOLE_PICTURE, 540)
NEAR = Visit((0.1, 0.55, 0.45, 0.45), 535)
"""Two people, a quarter as high as the picture."""
WALKER = Visit((0.0, 0.25, 0.3, 0.2), 525)
"""One person, an eighth as high."""
_VISITS = (WALKER.starting(40.2), WALKER.starting(49.0), NEAR.starting(56.6), WALKER.starting(65.8))
"""They begin at different times after a key frame."""
_SETTLED_S, _QUIET_S, _PART_S = 10, 30, 8
"""The encoder needs some seconds to find its bit rate; these are left out."""
LOOP_S = 60


def quiet(encoding: VideoEncoding) -> MediaFile:
    """Half a minute without people."""
    return spliced(_whole(encoding, DAY), *_empty(_QUIET_S))


def crowded(encoding: VideoEncoding) -> MediaFile:
    """12 s with several people."""
    return spliced(film(encoding, 16, [replace(CROWD, seconds=16)]), (4, 12))


def visited(encoding: VideoEncoding) -> list[tuple[MediaFile, int]]:
    """Films of `LOOP_S` with one visit each, and the picture with which it begins."""
    each = (with_visits(encoding, DAY, [(n, LOOP_S - _PART_S)]) for n in range(len(_VISITS)))
    return [(media, picture) for media, (picture,) in each]


def with_visits(
    encoding: VideoEncoding, light: Light, plan: Sequence[tuple[int, int]], end_s: int = 0
) -> tuple[MediaFile, list[int]]:
    """A film, and the pictures with which its visits begin.

    Args:
        encoding: that of the camera.
        light: that of the scene.
        plan: for each visit, any number that chooses it, and the even quiet seconds before it.
        end_s: quiet seconds at the end.
    """
    parts, pictures = [], []
    for number, pause_s in plan:
        visit = _VISITS[number % len(_VISITS)]
        start_s = visit.at // (2 * FPS) * 2
        parts += _empty(pause_s)
        pictures.append((sum(length for _, length in parts) - start_s) * FPS + visit.at)
        parts.append((start_s, _PART_S))
    return spliced(_whole(encoding, light), *parts, *_empty(end_s)), pictures


def _empty(seconds: int) -> list[tuple[int, int]]:
    return [(_SETTLED_S, min(_QUIET_S, left)) for left in range(seconds, 0, -_QUIET_S)]


def spliced(media: MediaFile, *parts: tuple[int, int]) -> MediaFile:
    """Parts of a film, one after the other; each is a start at a key frame and a length, in s."""
    video = media.video
    assert video is not None
    chosen = chain(*(video.samples[at * FPS : (at + length) * FPS] for at, length in parts))
    step = video.clock_rate // FPS
    samples = tuple(replace(each, pts=n * step, dts=n * step) for n, each in enumerate(chosen))
    return replace(media, video=replace(video, samples=samples, duration=len(samples) * step))


@cache
def _whole(encoding: VideoEncoding, light: Light) -> MediaFile:
    return film(encoding, 72, _VISITS, light)


def film(
    encoding: VideoEncoding, seconds: int, visits: Sequence[Visit] = (), light: Light = DAY
) -> MediaFile:
    """The campus; people are there during the visits only."""
    lit = (
        (each * light.brightness).astype(np.uint8) if light.brightness != 1 else each
        for each in _pictures(encoding, seconds, visits)
    )
    return encode_media(
        "campus",
        noisy(lit, light.sigma),
        encoding=encoding,
        cache=DemoFootage.find(cache_directory()).folder,
        cache_key=f"real {seconds} {list(visits)} {light.sigma}",
    )


def _pictures(
    encoding: VideoEncoding, seconds: int, visits: Sequence[Visit]
) -> Iterator[PictureArray]:
    def scaled(picture: PictureArray) -> PictureArray:
        frame = VideoFrame.from_ndarray(picture, format="rgb24")
        return frame.reformat(encoding.width, encoding.height, interpolation="BICUBIC").to_ndarray()

    campus, empty = _campus()
    background = scaled(empty)
    height, width = empty.shape[:2]
    for number in range(seconds * FPS):
        visit = next((v for v in visits if 0 <= number - v.at < v.seconds * FPS), None)
        if visit is None:
            yield background
            continue
        x, y, w, h = visit.region
        part = np.s_[round(y * height) : round((y + h) * height)]
        part = part, np.s_[round(x * width) : round((x + w) * width)]
        picture = empty.copy()
        picture[part] = campus[visit.first + number - visit.at][part]
        yield scaled(picture)


@cache
def _campus() -> tuple[list[PictureArray], PictureArray]:
    """The pictures of the film, and their median."""
    pictures = list(islice(decode_pictures(DemoFootage.find(cache_directory()).outdoor[0]), 790))
    return pictures, np.median(pictures[::12], axis=0).astype(np.uint8)
