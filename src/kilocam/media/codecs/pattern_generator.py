"""Generate test footage with a readable frame number in each picture.

A `PatternSpec` describes a loop of moving shapes. Each picture has its number at the top, as 24
columns with the most significant bit on the left. The upper row shows the bits (white is 1), the
lower row their complement. Comparing the two rows needs no threshold, works after scaling and
coarse quantisation, and does not mistake other scenes for a number.

A `StillSpec` describes a quiet scene: one picture with new sensor noise each time.
"""

from collections.abc import Iterator
from dataclasses import dataclass, field
from fractions import Fraction
from itertools import islice
from pathlib import Path

import numpy as np

from kilocam.core import ConfigError
from kilocam.media.codecs.file_transcoder import ENCODINGS, VideoEncoding
from kilocam.media.codecs.media_file import (
    MediaFile,
    PcmArray,
    PictureArray,
    decode_pictures,
    encode_media,
)

_BITS = 24
BAND = 6
"""The number takes the top sixth of the picture."""
_SOUND_RATE = 48_000
_NOISE_FIELDS = 16


@dataclass(frozen=True, slots=True, kw_only=True)
class PatternSpec:
    """A loop of numbered pictures with moving shapes; `sound` adds a short tone each second."""

    width: int = 640
    height: int = 360
    fps: int = 15
    bitrate_kbps: int | None = 256
    key_interval_s: float = 2.0
    strict_cbr: bool = False
    b_frames: int = 0
    seconds: int = 60
    sound: bool = False
    encoding: str = field(default="h264", repr=False)  # the key of the cache names it otherwise
    """A key of `ENCODINGS`."""


@dataclass(frozen=True, slots=True, kw_only=True)
class StillSpec:
    """A loop of one quiet picture under sensor noise of `sigma` grey levels."""

    background: Path | None = None
    """Video file whose median picture is the scene; `None`: a generated scene."""
    sigma: float = 2.0
    width: int = 640
    height: int = 360
    fps: int = 15
    bitrate_kbps: int | None = 256
    key_interval_s: float = 2.0
    strict_cbr: bool = False
    seconds: int = 30
    seed: int = 1


def pattern_media(spec: PatternSpec, *, cache: Path | None = None) -> MediaFile:
    """The pattern as video (and AAC), encoded once per cache."""
    _check_size(spec.width, spec.height)
    return encode_media(
        "pattern",
        draw_pattern(spec),
        encoding=_encoding(spec, spec.b_frames, ENCODINGS[spec.encoding]),
        sound=_beeps(spec.seconds) if spec.sound else None,
        sound_rate=_SOUND_RATE,
        cache=cache,
        cache_key=repr(spec),
    )


def still_media(spec: StillSpec, *, cache: Path | None = None) -> MediaFile:
    """The still scene as H.264, encoded once per cache."""
    _check_size(spec.width, spec.height)
    return encode_media(
        "still",
        draw_still(spec),
        encoding=_encoding(spec, 0, VideoEncoding),
        cache=cache,
        cache_key=repr(spec),
    )


def draw_pattern(spec: PatternSpec) -> Iterator[PictureArray]:
    """Numbered RGB pictures 0, 1, 2, ...; the loop is seamless."""
    frames = spec.fps * spec.seconds
    texture = _texture(spec.width, spec.height)
    for number in range(frames):
        turn = number / frames
        picture = np.roll(texture, round(turn * spec.seconds / 4 * spec.width), axis=1)
        _draw_squares(picture, turn * spec.seconds)
        write_frame_number(picture, number)
        yield picture


def draw_still(spec: StillSpec) -> Iterator[PictureArray]:
    """The same RGB picture with noise that never repeats within the loop."""
    scene = _background(spec).astype(np.int16)
    random = np.random.default_rng(spec.seed)
    # New Gaussian noise for each picture costs more than encoding it. A few fields, shifted at
    # random, look just as new to an encoder.
    noise = random.normal(0, spec.sigma, (_NOISE_FIELDS, *scene.shape[:2], 1)).round()
    fields = noise.astype(np.int16).repeat(3, axis=3)
    for _ in range(spec.fps * spec.seconds):
        shifted = np.roll(
            fields[random.integers(_NOISE_FIELDS)],
            tuple(random.integers(scene.shape[:2])),
            axis=(0, 1),
        )
        yield np.clip(scene + shifted, 0, 255).astype(np.uint8)


def resized(picture: PictureArray, width: int, height: int) -> PictureArray:
    """Scale a picture to height x width with its nearest pixels, ignoring its aspect ratio."""
    rows = np.linspace(0, picture.shape[0] - 1, height).round().astype(int)
    columns = np.linspace(0, picture.shape[1] - 1, width).round().astype(int)
    return picture.take(rows, axis=0).take(columns, axis=1)


def write_frame_number(picture: PictureArray, number: int) -> None:
    """Draw `number` (24 bits) across the top of an RGB or grey picture."""
    if not 0 <= number < 1 << _BITS:
        raise ConfigError(
            f"frame number {number} does not fit into {_BITS} bits; use fewer pictures"
        )
    half = picture.shape[0] // BAND // 2
    edges = column_edges(picture.shape[1])
    for column in range(_BITS):
        white = number >> (_BITS - 1 - column) & 1
        across = slice(edges[column], edges[column + 1])
        picture[:half, across] = 255 * white
        picture[half : 2 * half, across] = 255 * (1 - white)


def column_edges(width: int) -> list[int]:
    """Where the columns of the number begin and end."""
    return [round(width * column / _BITS) for column in range(_BITS + 1)]


def _check_size(width: int, height: int) -> None:
    if width < 4 * _BITS or height < 8 * BAND:
        raise ConfigError(
            f"test picture of {width}x{height} is too small for its number; use "
            f"{4 * _BITS}x{8 * BAND} or more"
        )


def _encoding(
    spec: PatternSpec | StillSpec, b_frames: int, kind: type[VideoEncoding]
) -> VideoEncoding:
    return kind(
        width=spec.width,
        height=spec.height,
        fps=Fraction(spec.fps),
        bitrate_kbps=spec.bitrate_kbps,
        key_interval_s=spec.key_interval_s,
        strict_cbr=spec.strict_cbr,
        b_frames=b_frames,
    )


def _texture(width: int, height: int) -> PictureArray:
    """Soft coloured stripes that continue from the right edge to the left one."""
    across = np.linspace(0, 2 * np.pi, width, endpoint=False)
    down = np.linspace(0, 2 * np.pi, height)
    waves = [
        128 + 60 * np.sin(count * across)[None, :] * np.cos(down * (count - 1))[:, None]
        for count in (2, 3, 5)
    ]
    return np.stack(waves, axis=2).astype(np.uint8)


def _draw_squares(picture: PictureArray, second: float) -> None:
    """Three squares that cross the picture, each at its own speed and height."""
    height, width = picture.shape[:2]
    side = height // 8
    for row, (per_second, colour) in enumerate(((0.25, 250), (0.5, 20), (1.0, 180))):
        left = round(second * per_second * width) % (width - side)
        top = height // BAND + side // 2 + row * (height - height // BAND - side) // 3
        picture[top : top + side, left : left + side] = colour


def _background(spec: StillSpec) -> PictureArray:
    if spec.background is None:
        return _texture(spec.width, spec.height)
    samples = islice(decode_pictures(spec.background), 0, 512, 8)
    pictures = [resized(each, spec.width, spec.height) for each in samples]
    return np.asarray(np.median(np.stack(pictures), axis=0), dtype=np.uint8)


def _beeps(seconds: int) -> PcmArray:
    """A tenth of a second of 1 kHz at each full second, else silence."""
    moment = np.arange(seconds * _SOUND_RATE) / _SOUND_RATE
    on = (moment % 1) < 0.1
    return (on * 8000 * np.sin(2 * np.pi * 1000 * moment)).astype(np.int16)
