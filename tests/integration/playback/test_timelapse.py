"""Timelapses."""

from itertools import groupby
from pathlib import Path

import pytest
from tests.fakes.media_samples import check_decodes
from tests.fakes.playable_log import PlayableLog, at
from tests.integration.playback.test_mp4_files import numbers_in

from kilocam.playback import PlaybackError
from kilocam.playback.timelapse import FPS, timelapse


def film_of(
    stored: PlayableLog, file: Path, from_s: float, to_s: float, seconds: float
) -> list[int]:
    """Numbers of the pictures in order, without repetitions."""
    made = timelapse(stored.library, stored.range(from_s, to_s), seconds)
    assert made.mime.startswith('video/mp4; codecs="avc1.')
    file.write_bytes(b"".join(made.chunks))
    check_decodes(file)
    shown = numbers_in(file)
    assert [time for time, _ in shown] == pytest.approx([n / FPS for n in range(len(shown))])
    numbers = [number for _, number in shown if number is not None]
    assert len(numbers) == len(shown)
    assert len(shown) <= seconds * FPS + 1
    return [number for number, _ in groupby(numbers)]


def test_timelapse_shows_key_frames_at_even_distances(plain: PlayableLog, tmp_path: Path) -> None:
    keys = [shot.number for shot in plain.truth.shots if shot.key]
    assert film_of(plain, tmp_path / "all.mp4", 0, 24, 3) == keys
    assert film_of(plain, tmp_path / "some.mp4", 0, 24, 4 / FPS) == keys[2::3]


def test_timelapse_skips_gaps_and_scales_other_sizes(troubled: PlayableLog, tmp_path: Path) -> None:
    numbers = film_of(troubled, tmp_path / "out.mp4", 0, 40, 3)
    dark = [shot.wall_us for shot in troubled.truth.shots if at(12) <= shot.wall_us < at(15)]
    assert dark == []
    assert len(numbers) >= 12


def test_timelapse_without_footage_is_an_error(plain: PlayableLog) -> None:
    with pytest.raises(PlaybackError, match="no playable footage"):
        timelapse(plain.library, plain.range(500, 600), 30)
