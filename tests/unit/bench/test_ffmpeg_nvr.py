"""Motion detection of the reference recorder, and the mix of cameras."""

import numpy as np
from bench.curve.ffmpeg_nvr import FIRST, FPS, HEIGHT, WIDTH, AverageMotionDetector, Grey
from testlib.measurements import ReportedEvent
from testlib.people_scenes import CameraMix, events_per_minute

_SIDE = 60
"""Of a square that moves: a tenth of the picture's width."""


_NOISE = np.random.default_rng(1).normal(0, 3, (8, HEIGHT, WIDTH))


def _picture(number: int, left: int | None = None) -> Grey:
    """A grey scene under noise, with a square in it."""
    picture = 90 + _NOISE[number % len(_NOISE)]
    if left is not None:
        picture[100 : 100 + _SIDE, left : left + _SIDE] += 80
    grey: Grey = picture.astype(np.uint8)
    return grey


def _settled() -> AverageMotionDetector:
    """Has learnt the scene, in which something stood for a while."""
    motion = AverageMotionDetector()
    for n in range(FIRST * FPS):
        assert not motion.has_motion(_picture(n, left=300 if n < 100 else None))
    return motion


def test_noise_is_no_motion_but_an_object_is() -> None:
    motion = _settled()
    assert not any(motion.has_motion(_picture(n)) for n in range(20))
    assert all(motion.has_motion(_picture(n, left=10 * n)) for n in range(20))


def test_object_that_left_causes_no_motion() -> None:
    motion = _settled()
    assert all(motion.has_motion(_picture(n, left=300)) for n in range(12 * FPS))
    assert not any(motion.has_motion(_picture(n)) for n in range(20))


def test_tiny_change_is_no_motion() -> None:
    motion = _settled()
    picture = _picture(0)
    picture[100:108, 100:108] += 80
    assert not motion.has_motion(picture)


def test_mix_has_the_requested_share_of_people() -> None:
    mix = CameraMix.of(1000, 0.03)
    assert mix == CameraMix(appearing=30, always=15, still=955)
    numbers = mix.numbers()
    assert [n for each in numbers.values() for n in each] == list(range(1000))
    assert numbers["always"] == range(30, 45)


def test_events_per_minute_count_cameras_and_period() -> None:
    at_us = [0, 10_000_000, 20_000_000, 64_000_000, 66_000_000]
    news = [ReportedEvent("cam4", "person", each, each) for each in at_us]
    news.append(ReportedEvent("cam9", "person", 30_000_000, 30_000_000))
    # What begins in the last 5 s does not count, nor does that time.
    assert events_per_minute(news, range(4, 6), (5_000_000, 70_000_000)) == 1.5
