"""`kilocam bench visits` and the runs of `bench.curve`, with a whole Kilocam."""

import json
import sys
from dataclasses import replace
from fractions import Fraction
from itertools import islice
from pathlib import Path

import av
import numpy as np
import pytest
from bench.curve.ffmpeg_nvr import FIRST
from bench.curve.ffmpeg_run import measure_ffmpeg
from bench.curve.kilocam_run import measure_kilocam
from bench.curve.points import Point

from kilocam.analysis import cache_directory
from kilocam.cameras.simulate.demo_cameras import DemoFootage
from kilocam.cli.bench.visits.labels import read_film_set
from kilocam.cli.bench.visits.programme import Pace, Programme, cut_film
from kilocam.cli.bench.visits.run import measure_visits
from kilocam.media.codecs import VideoEncoding, decode_pictures
from kilocam.media.codecs.file_transcoder import VideoWriter

pytestmark = pytest.mark.full(alone=True)


@pytest.fixture
def films(tmp_path: Path) -> Path:
    street = DemoFootage.find(cache_directory()).outdoor[0]
    pictures = list(islice(decode_pictures(street), 300))
    empty = np.median(pictures[::20], axis=0).astype(np.uint8)
    with av.open(tmp_path / "street.mp4", "w") as out:
        writer = VideoWriter(out, VideoEncoding(b_frames=2), Fraction(10))
        for picture in [empty] * 20 + pictures[:100]:
            writer.write(av.VideoFrame.from_ndarray(picture, format="rgb24"))
        writer.close()
    visits = [{"class": name, "first": 2, "last": 12} for name in ("person", "dog")]
    lines = [{"line": [[0.6, 1], [0.6, 0]], "left_to_right": 0, "right_to_left": 0}]
    film = {"file": "street.mp4", "visits": visits, "lines": lines}
    labels = {"labels": "model-labelled", "films": [film]}
    (tmp_path / "labels.json").write_text(json.dumps(labels))
    return tmp_path


def test_walkers_in_an_mp4_file_are_found_and_a_dog_is_missed(films: Path) -> None:
    figures = measure_visits(films, (), Pace(lead_s=20, tail_s=15), print).figures()
    assert figures["by_class"] == {"animal": [0, 1], "person": [1, 1]}
    assert figures["labels"] == "model-labelled"
    assert figures["cpu_s"] > 0
    assert (figures["crossings"], figures["count_error"] > 0) == (0, True)  # the walkers cross it


@pytest.mark.parametrize("design", ["kilocam", "ffmpeg"])
def test_both_designs_find_the_walkers_among_quiet_cameras(films: Path, design: str) -> None:
    film = cut_film(films, read_film_set(films).films[0])
    quiet, _ = replace(film, takes=()).compose([], 10)
    programme = Programme.compose([film], Pace(lead_s=FIRST + 15, tail_s=15))
    point = Point(design=design, fleet="main", quiet_count=2)
    if design == "ffmpeg":
        measure_ffmpeg(point, programme, [[quiet]] * 2)
    else:
        measure_kilocam(point, sys.executable, programme, [[quiet]] * 2)
    assert (point.cameras, point.visits, point.found) == (3, 2, 1)
    assert point.is_recorded
