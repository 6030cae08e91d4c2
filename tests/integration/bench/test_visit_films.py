"""How `kilocam bench visits` reads labels, and cuts films."""

import json
from fractions import Fraction
from itertools import pairwise
from pathlib import Path

import av
import numpy as np
import pytest

from kilocam.cli.bench.visits.labels import read_film_set
from kilocam.cli.bench.visits.programme import CutFilm, Pace, cut_film, plan_takes
from kilocam.core import ConfigError
from kilocam.media.codecs import VideoEncoding
from kilocam.media.codecs.file_transcoder import H265Encoding, VideoWriter

WALK = {"class": "person", "first": 1.5, "last": 2.5}
ENCODINGS = {
    "door.mp4": VideoEncoding(key_interval_s=1, b_frames=2),
    "door.h264": VideoEncoding(key_interval_s=1),
    "door.h265": H265Encoding(key_interval_s=1),
    "reordered.h264": VideoEncoding(key_interval_s=1, b_frames=2),
}


@pytest.fixture(scope="module")
def folder(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Films of 3 s, in which each picture is brighter than the one before."""
    folder = tmp_path_factory.mktemp("films")
    for name, encoding in ENCODINGS.items():
        with av.open(folder / name, "w") as out:
            writer = VideoWriter(out, encoding, Fraction(10))
            for number in range(30):
                pixels = np.full((64, 64), 8 * number, np.uint8)
                writer.write(av.VideoFrame.from_ndarray(pixels, format="gray"))
            writer.close()
    (folder / "notes.h264").write_text("no video")
    return folder


def _cut(folder: Path, film: dict, encoding: str = "utf-8") -> CutFilm:
    text = json.dumps({"films": [film]}, ensure_ascii=False, indent=1).replace("\n", "\r\n")
    (folder / "labels.json").write_bytes(text.encode(encoding))
    return cut_film(folder, read_film_set(folder).select()[0])


def _shown_numbers(film: CutFilm, due_s: list[float]) -> tuple[list[int], list[float]]:
    footage, starts_s = film.compose(due_s, length_s=7)
    video = footage.video
    assert sorted(each.pts for each in video.samples) == list(range(0, 630_000, 9000))
    assert all(one.dts < other.dts for one, other in pairwise(video.samples))
    decoder = av.CodecContext.create({"h265": "hevc"}.get(video.codec, video.codec), "r")
    packets = [
        av.Packet(b"".join(b"\0\0\1" + unit for unit in (*video.parameter_sets, *each.units)))
        for each in video.samples
    ]
    frames = [frame for packet in (*packets, None) for frame in decoder.decode(packet)]
    return [round(frame.to_ndarray(format="gray").mean() / 8) for frame in frames], starts_s


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig"])
def test_mp4_is_played_once_between_repeats_of_its_first_gop(folder, encoding) -> None:
    film = _cut(folder, {"file": "door.mp4", "name": "Tür", "visits": [WALK]}, encoding)
    empty = list(range(10))
    assert film.labels.name == "Tür"
    assert _shown_numbers(film, [1.5]) == ([*empty * 2, *range(30), *empty * 2], [2])


@pytest.mark.parametrize("file", ["door.h264", "door.h265"])
def test_raw_stream_is_cut_into_takes(folder, file) -> None:
    takes = [{"pictures": [20, 30], "visits": []}] * 2
    film = _cut(folder, {"file": file, "fps": 10, "empty": [0, 20], "takes": takes})
    numbers = [*range(10), *range(20, 30), *range(30), *range(20)]
    assert _shown_numbers(film, [1, 4]) == (numbers, [1, 4])


@pytest.mark.parametrize(
    ("changes", "keyword"),
    [
        ({"visits": [WALK | {"class": "ghost"}]}, "film 1, take 1, visit 1, class.*person"),
        ({"visits": [WALK | {"last": 1}]}, "before first"),
        ({"visits": [WALK | {"first": "0:01"}]}, "first.*number"),
        ({"visits": [WALK | {"area": [0, 0, 640, 360]}]}, "fractions"),
        ({"visits": [WALK | {"first": 1500, "last": 2500}]}, "seconds"),
        ({"visits": [WALK | {"first": 0.5}]}, "empty scene"),
        ({"takes": []}, "either"),
        ({"empty": [3, 10]}, "key frame"),
        ({"empty": [0, 31]}, "30 pictures"),
        ({"file": "lost.mp4"}, "lost.mp4"),
        ({"file": "door.h264"}, "fps"),
        ({"file": "notes.h264", "fps": 10}, "notes.h264"),
        ({"file": "reordered.h264", "fps": 10}, "B-frames"),
    ],
)
def test_faulty_labels_are_refused_with_their_cause(folder, changes, keyword) -> None:
    with pytest.raises(ConfigError, match=keyword):
        _cut(folder, {"file": "door.mp4", "visits": [WALK]} | changes)


@pytest.mark.parametrize(
    ("content", "keyword"),
    [
        (b'{"films": [\n}', "line 2"),
        ('{"labels": "Jürgen"}'.encode("cp1252"), "UTF-8"),
        (b"[]", "dictionary"),
        (b'{"films": []}', "no film"),
        (json.dumps({"films": [{"file": "a.mp4", "visits": []}] * 2}).encode(), "own name"),
        (b'{"films": [{"file": "yard.mp4", "visits": []}]}', "choose from yard"),
    ],
)
def test_faulty_label_file_is_refused(tmp_path, content, keyword) -> None:
    (tmp_path / "labels.json").write_bytes(content)
    with pytest.raises(ConfigError, match=keyword):
        read_film_set(tmp_path).select(["door"])


def test_few_takes_play_at_once_and_cameras_rest_between_them() -> None:
    pace = Pace(lead_s=10, rest_s=30, at_once=2)
    assert plan_takes([[5], [20, 20], [10]], pace) == [[20], [10, 60], [10]]


def test_uncut_film_has_each_picture_once_and_its_visits_at_their_times(folder) -> None:
    visit = WALK | {"first": 0.25, "last": 0.5}
    takes = [{"pictures": [first, first + 10], "visits": [visit]} for first in (10, 20)]
    film = _cut(folder, {"file": "door.h264", "fps": 10, "empty": [0, 10], "takes": takes}).uncut()
    [take] = film.labels.takes
    assert [(each.first, each.last) for each in take.visits] == [(1.25, 1.5), (2.25, 2.5)]
    assert film.compose([0], 0)[0].video.samples == film.track.samples
