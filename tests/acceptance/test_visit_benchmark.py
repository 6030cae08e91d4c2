"""`kilocam bench visits` with a whole Kilocam."""

import json
from fractions import Fraction
from itertools import islice
from pathlib import Path

import av
import numpy as np
import pytest

from kilocam.analysis import cache_directory
from kilocam.bench.visits.programme import Pace
from kilocam.bench.visits.run import measure_visits
from kilocam.media import VideoEncoding, decode_pictures
from kilocam.media.file_transcoder import VideoWriter
from kilocam.simulate.demo_cameras import DemoFootage


@pytest.mark.full
def test_walkers_in_an_mp4_file_are_found_and_a_dog_is_missed(tmp_path: Path) -> None:
    street = DemoFootage.find(cache_directory()).outdoor[0]
    pictures = list(islice(decode_pictures(street), 300))
    empty = np.median(pictures[::20], axis=0).astype(np.uint8)
    with av.open(tmp_path / "street.mp4", "w") as out:
        writer = VideoWriter(out, VideoEncoding(b_frames=2), Fraction(10))
        for picture in [empty] * 20 + pictures[:100]:
            writer.write(av.VideoFrame.from_ndarray(picture, format="rgb24"))
        writer.close()
    visits = [{"class": name, "first": 2, "last": 12} for name in ("person", "dog")]
    labels = {"labels": "model-labelled", "films": [{"file": "street.mp4", "visits": visits}]}
    (tmp_path / "labels.json").write_text(json.dumps(labels))

    figures = measure_visits(tmp_path, (), Pace(lead_s=20, tail_s=15), print).figures()
    assert figures["by_class"] == {"animal": [0, 1], "person": [1, 1]}
    assert figures["labels"] == "model-labelled"
    assert figures["cpu_s"] > 0
