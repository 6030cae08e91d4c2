"""The reports of a slow camera count the frames of 2 s, so most of them have none."""

from random import Random
from types import SimpleNamespace

import pytest

from kilocam.analysis.health.connection_check import ConnectionCheck
from kilocam.core import CameraKey


@pytest.mark.parametrize("every_s", [3, 5, 10, 20])
def test_slow_camera_has_no_low_rates(every_s: int) -> None:
    for seed in range(100):
        check, random, now_s = ConnectionCheck(CameraKey("default", "c"), {}, ()), Random(seed), 1e9
        for _ in range(300):
            now_s += random.uniform(3, 7)
            fps = 0.5 * (now_s // 2 * 2 % every_s < 2)
            report = SimpleNamespace(
                state="recording", since_us=0, fps=fps, bitrate_bps=fps * 400_000, clock_offset_s=0
            )
            assert not check.observe(round(now_s * 1e6), report, None, ())
