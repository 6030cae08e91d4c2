"""Footage for the questions of `ask_questions.toml`: real films with added signs and speech.

    films = QuestionFootage.read()
    with running_kilocam(groups=films.groups(), names=films.names) as it: ...

The cameras `yard` and `dock` are quiet for `LEAD_S`, while Kilocam starts. Then they show the
action once, and are quiet again. The other cameras repeat their films.
"""

import itertools
import tomllib
from collections.abc import Iterator
from dataclasses import dataclass, replace
from fractions import Fraction
from pathlib import Path
from typing import Any

import numpy as np
from bench.enrichments import RATE, synthesise_speech
from numpy.typing import NDArray
from PIL import Image, ImageDraw, ImageFont

from kilocam.analysis import cache_directory
from kilocam.cameras.simulate import CameraGroup
from kilocam.cameras.simulate.demo_cameras import DemoFootage, demo_fleet, open_outdoor
from kilocam.media.codecs import FileTrack, MediaFile, VideoEncoding, decode_pictures, encode_media

QUESTIONS = Path(__file__).with_name("ask_questions.toml")
FPS = 10
LEAD_S, ACTION_S, LOOP_S = 100, 80, 400
QUIET_S = 200
"""Quiet time at the end of the yard and dock films."""
_WIDTH, _HEIGHT = 640, 480
_CORNER = (0, 150, 384, 438)
"""Part of the campus picture for the dock; the median picture shows nobody there."""
_SIGN = (200, 180, 440, 230)
_ENCODING = VideoEncoding(
    width=_WIDTH, height=_HEIGHT, fps=Fraction(FPS), bitrate_kbps=500, key_interval_s=2.0
)

Picture = NDArray[np.uint8]


@dataclass(frozen=True, slots=True, kw_only=True)
class QuestionFootage:
    """The questions and the footage of the cameras."""

    questions: list[dict[str, Any]]
    signs: list[dict[str, Any]]
    sentences: list[dict[str, Any]]
    footage: DemoFootage
    names = ("yard", "dock", "street", "cab")
    once = ("yard", "dock")
    """Cameras that show the action only once."""

    @classmethod
    def read(cls) -> QuestionFootage:
        """Read `ask_questions.toml` and find the downloaded footage."""
        content = tomllib.loads(QUESTIONS.read_text())
        return cls(
            questions=content["question"],
            signs=content["sign"],
            sentences=content["sentence"],
            footage=DemoFootage.find(cache_directory()),
        )

    def groups(self, more: int = 0) -> list[CameraGroup]:
        """One camera each, in the order of `names`; adds `more` times `QUIET_S` of quiet time."""
        campus, street = self.footage.outdoor
        empty = np.median([*itertools.islice(decode_pictures(campus), 0, None, 16)], axis=0)
        yard = _film("yard 1", _yard(Image.fromarray(empty.astype(np.uint8)), campus))
        corner = Image.fromarray(empty.astype(np.uint8)).crop(_CORNER)
        dock = _film(f"dock 1 {self.signs} {self.sentences}", self._dock(corner), self._voice())
        return [
            CameraGroup(source=_extended(yard, more), phase_s=0),
            CameraGroup(source=_extended(dock, more), phase_s=0),
            CameraGroup(source=open_outdoor(street, self.footage)),
            demo_fleet(self.footage, 2).groups[-1],  # the camera with speech
        ]

    def _dock(self, corner: Image.Image) -> Iterator[Picture]:
        scene = _sized(corner)
        shown = [(sign, _with_sign(scene, sign["text"])) for sign in self.signs]
        for number, noise in zip(range(LOOP_S * FPS), _noise(), strict=False):
            at = number / FPS - LEAD_S
            visible = [picture for sign, picture in shown if sign["from"] <= at < sign["to"]]
            yield _noisy(visible[0] if visible else scene, noise)

    def _voice(self) -> NDArray[np.int16]:
        sound = np.zeros(LOOP_S * RATE, np.int16)
        for sentence in self.sentences:
            pcm, first = synthesise_speech(sentence["text"]), (LEAD_S + sentence["at"]) * RATE
            sound[first : first + len(pcm)] = pcm
        return sound


def _yard(empty: Image.Image, campus: Path) -> Iterator[Picture]:
    scene = _sized(empty)
    noise = _noise()
    for _ in range(LEAD_S * FPS):
        yield _noisy(scene, next(noise))
    shown = 0
    for picture in decode_pictures(campus):
        yield np.asarray(_sized(Image.fromarray(picture)))
        shown += 1
    for _ in range((LOOP_S - LEAD_S) * FPS - shown):
        yield _noisy(scene, next(noise))


def _film(
    key: str, pictures: Iterator[Picture], sound: NDArray[np.int16] | None = None
) -> MediaFile:
    return encode_media(
        key.partition(" ")[0],
        pictures,
        encoding=_ENCODING,
        sound=sound,
        sound_rate=RATE,
        cache=cache_directory() / "footage",
        cache_key=f"{key} {LEAD_S} {LOOP_S}",
    )


def _extended(film: MediaFile, more: int) -> MediaFile:
    """Repeat the quiet end of a film without encoding it again."""
    return replace(film, video=_repeated(film.video, more), audio=_repeated(film.audio, more))


def _repeated(track: FileTrack | None, more: int) -> FileTrack | None:
    if track is None:
        return None
    since = track.duration - QUIET_S * track.clock_rate
    first = next(n for n, s in enumerate(track.samples) if s.key and s.pts >= since)
    end, samples = track.samples[first:], list(track.samples)
    length = track.duration - end[0].pts
    for time in range(1, more + 1):
        samples += [replace(s, pts=s.pts + time * length, dts=s.dts + time * length) for s in end]
    return replace(track, samples=tuple(samples), duration=track.duration + more * length)


def _sized(picture: Image.Image) -> Image.Image:
    return picture.resize((_WIDTH, _HEIGHT))


def _with_sign(scene: Image.Image, text: str) -> Image.Image:
    signed = scene.copy()
    draw = ImageDraw.Draw(signed)
    draw.rectangle(_SIGN, fill="white")
    draw.text((_SIGN[0] + 10, _SIGN[1] + 8), text, fill="black", font=ImageFont.load_default(28))
    return signed


def _noise() -> Iterator[NDArray[np.float32]]:
    """Endless sensor noise from a few patterns."""
    random = np.random.default_rng(1)
    return itertools.cycle(
        [random.normal(0, 2, (_HEIGHT, _WIDTH, 1)).astype(np.float32) for _ in range(24)]
    )


def _noisy(scene: Image.Image, noise: NDArray[np.float32]) -> Picture:
    return np.clip(np.asarray(scene) + noise, 0, 255).astype(np.uint8)
