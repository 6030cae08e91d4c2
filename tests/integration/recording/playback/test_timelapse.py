"""Timelapses."""

from itertools import groupby
from pathlib import Path

import pytest
from testlib.footage import FootageSpec, Outage
from tests.fakes.media_samples import check_decodes
from tests.fakes.playable_log import PlayableLog, at, store_playable_log
from tests.integration.recording.playback.test_mp4_files import numbers_in

from kilocam.recording.playback import PlaybackError
from kilocam.recording.playback.timelapse import FPS, timelapse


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


@pytest.mark.parametrize(("from_s", "to_s"), [(-86_000, 400), (-30, 86_370), (-2e6, 5e5)])
def test_timelapse_of_a_long_range_shows_short_footage(
    plain: PlayableLog, tmp_path: Path, from_s: float, to_s: float
) -> None:
    last = [shot.number for shot in plain.truth.shots if shot.key][-1]
    assert film_of(plain, tmp_path / "out.mp4", from_s, to_s, 30)[-1] == last


def test_timelapse_shows_each_visit(tmp_path: Path) -> None:
    gaps = Outage(from_s=4, to_s=1002), Outage(from_s=1008, to_s=5004)
    visits = store_playable_log(tmp_path / "log", FootageSpec(seconds=5012, outages=gaps))
    assert film_of(visits, tmp_path / "out.mp4", -40, 86_360, 30) == [20, 40, 60]


def test_timelapse_without_footage_is_an_error(plain: PlayableLog) -> None:
    with pytest.raises(PlaybackError, match="no playable footage"):
        timelapse(plain.library, plain.range(500, 600), 30)
