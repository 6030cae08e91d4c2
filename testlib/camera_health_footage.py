"""Grey pictures for `bench.camera_health`: an ordinary day and night, and faults."""

from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass

import numpy as np
from bench import weather
from bench.weather import Field, Weather

from kilocam.analysis import cache_directory
from kilocam.cli.bench.quality.labelled_clips import clip_pictures
from kilocam.media.codecs import PictureArray

HOUR = 3600
Film = Sequence[PictureArray]


def read_film(name: str, width: int, every: int) -> Film:
    """Every n-th picture of a demo film."""
    pictures = enumerate(clip_pictures(name, cache_directory()))
    return [each.grey(width, width * 9 // 16) for number, each in pictures if number % every == 0]


def empty_scene(film: Film) -> Field:
    """The median picture, in which nobody walks."""
    return np.median(film[:: max(1, len(film) // 31)], axis=0).astype(np.float32)


class Sensor:
    """Adds noise and a clock, and rounds."""

    def __init__(self, shape: tuple[int, ...], seed: int) -> None:
        self.random = np.random.default_rng(seed)
        self._noise = self.random.standard_normal(4 * shape[0] * shape[1], dtype=np.float32)

    def expose(self, light: Field, sigma: float) -> PictureArray:
        """The picture with new noise: another part of a long random sequence."""
        first = self.random.integers(self._noise.size - light.size)
        noise = self._noise[first : first + light.size].reshape(light.shape)
        return np.clip(light + sigma * noise + 0.5, 0, 255).astype(np.uint8)


def with_clock(picture: PictureArray, at_s: float) -> PictureArray:
    """Date and time at the top left, where they disturb the prediction of most other blocks."""
    scale = max(1, picture.shape[0] // 180)
    digits = f"20261225{int(at_s) // HOUR:02}{int(at_s) // 60 % 60:02}{int(at_s) % 60:02}"
    glyphs = np.hstack([_GLYPHS[int(digit)] for digit in digits]).repeat(scale, 0).repeat(scale, 1)
    shown = picture.copy()
    shown[8 : 8 + len(glyphs), 8 : 8 + glyphs.shape[1]][glyphs] = 255
    return shown


_GLYPHS = np.random.default_rng(0).random((10, 7, 6)) < np.array([0.55] * 5 + [0.0])


def blurred(picture: Field, radius: int) -> Field:
    """A box blur."""
    for axis in (0, 1):
        padded = np.pad(
            picture, [(radius + 1, radius) if a == axis else (0, 0) for a in (0, 1)], "edge"
        )
        sums = np.moveaxis(np.cumsum(padded, axis), axis, 0)
        picture = np.moveaxis(sums[2 * radius + 1 :] - sums[: -2 * radius - 1], 0, axis)
        picture = picture / np.float32(2 * radius + 1)
    return picture


@dataclass(frozen=True, slots=True)
class Period:
    """A part of the day; light and noise change evenly from their first to their second value."""

    name: str
    hours: float
    light: tuple[float, float] = (1, 1)
    sigma: tuple[float, float] = (1, 1)
    effects: tuple[Weather, ...] = ()
    people: float = 0.0
    """Share of the minutes in which the film plays; the others show the empty scene."""


def _fog(picture: Field, at_s: float, _random: np.random.Generator) -> Field:
    clear = np.float32(1 - 0.85 * np.sin(np.pi * at_s / HOUR))
    return picture * clear + 150 * (1 - clear)


def _foliage(picture: Field, _at_s: float, _random: np.random.Generator) -> Field:
    """In infra-red light, dark things such as leaves can be the brightest."""
    return np.abs(picture - 110) * np.float32(1.6) + 50


def _light_switch(picture: Field, at_s: float, _random: np.random.Generator) -> Field:
    """Off, down to 3 to 10 % of the light, for 4 minutes of 6."""
    return picture * np.float32((0.03, 0.06, 0.1)[int(at_s // 360) % 3] if at_s % 360 > 120 else 1)


def _day_night_switch(picture: Field, at_s: float, random: np.random.Generator) -> Field:
    """A camera that cannot decide, as under a street lamp with a motion sensor."""
    if at_s % 300 < 150:
        return weather.infrared(_foliage(picture, at_s, random), at_s, random)
    return picture * np.float32(0.5)


DAY = (
    Period("morning, people", 2, people=0.6),
    Period("empty and still, hardly any noise", 3, sigma=(0.5, 0.5)),
    Period("clouds", 1.5, effects=(weather.clouds,), people=0.2),
    Period("wind", 1, effects=(weather.wind,), people=0.2),
    Period("rain", 1.5, light=(0.8, 0.7), sigma=(2, 2), effects=(weather.rain,), people=0.1),
    Period("lights switched off and on", 1.5, sigma=(2, 2), effects=(_light_switch,)),
    Period("dusk", 1.5, light=(1, 0.12), sigma=(1, 5), people=0.2),
    Period("day and night mode in turn", 1, sigma=(3, 3), effects=(_day_night_switch,)),
    Period("infra-red", 2.5, effects=(_foliage, weather.infrared), people=0.05),
    Period("infra-red, rain", 1, effects=(_foliage, weather.infrared, weather.rain)),
    Period("headlights", 2, sigma=(4, 4), effects=(weather.headlights,)),
    Period("dark, empty", 2, light=(0.08, 0.08), sigma=(4.5, 4.5)),
    Period("dawn", 1.5, light=(0.08, 1), sigma=(4.5, 1)),
    Period("fog", 1, effects=(_fog,)),
    Period("empty", 1),
)


def ordinary_pictures(
    film: Film, periods: Sequence[Period], step_s: int, *, has_clock: bool
) -> Iterator[PictureArray]:
    """One picture for each `step_s`, and one more that ends the last window."""
    empty, start_s = empty_scene(film), 0
    sensor = Sensor(empty.shape, seed=3)
    for period in periods:
        length_s = round(period.hours * HOUR)
        for at_s in range(0, length_s + (period is periods[-1]), step_s):
            plays = at_s // 60 * 0.618 % 1 < period.people
            picture = film[at_s * 7 // step_s % len(film)].astype(np.float32) if plays else empty
            light, sigma = (a + (b - a) * at_s / length_s for a, b in (period.light, period.sigma))
            lit = picture[..., None] * np.float32(light)
            for effect in period.effects:
                lit = effect(lit, at_s, sensor.random)[..., :1]
            exposed = sensor.expose(lit[..., 0], sigma)
            yield with_clock(exposed, start_s + at_s) if has_clock else exposed
        start_s += length_s


@dataclass(frozen=True, slots=True)
class Fault:
    """A fault, and what the sensor sees instead of the scene; None: the last picture stays."""

    name: str
    label: str
    light: Callable[[Field], Field] | None = None
    sigma: float = 2.0
    has_clock: bool = False
    length_s: int = 36


def _cloth(scene: Field) -> Field:
    """Folds right before the lens."""
    y, x = np.indices(scene.shape, np.float32) / scene.shape[1]
    return (120 + 50 * x + 18 * np.sin(14 * x + 9 * y)).astype(np.float32)


def _hand(scene: Field) -> Field:
    y, x = np.indices(scene.shape, np.float32) / scene.shape[1]
    return (30 + 60 * np.exp(-((x - 0.9) ** 2 + y**2) * 6)).astype(np.float32)


FAULTS = (
    Fault("frozen", "frozen"),
    Fault("frozen, clock runs", "frozen", has_clock=True),
    Fault("black, no signal", "black", np.zeros_like, sigma=0),
    Fault("black with noise, clock runs", "black", lambda s: s * 0 + 6, sigma=4, has_clock=True),
    Fault("covered by a cloth, clock runs", "covered", _cloth, has_clock=True),
    Fault("covered by a hand", "covered", _hand, sigma=4),
    Fault("out of focus", "out_of_focus", lambda s: blurred(blurred(s, 4), 4), length_s=76),
    Fault("moved by a tenth", "moved", lambda s: np.roll(s, (20, 64), (0, 1)), length_s=56),
)
