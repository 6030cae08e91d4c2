"""Line crossings of people on a real campus, compared with a manual count.

The times and directions below were read from the pictures, not from detector or tracker. For each
person the column of pixels under the line over time and five pictures were checked.
"""

from collections import defaultdict
from collections.abc import Mapping

import av
import numpy as np
import pytest

from kilocam.analysis.detection.detector import SsdliteDetector
from kilocam.analysis.detection.tracking.object_tracker import Tracker
from kilocam.analysis.models.manifest import (
    DETECTOR_MODEL,
    cache_directory,
    load_model,
    models_directory,
)
from kilocam.core import CameraKey
from kilocam.core.types.camera_rules import parse_rule
from kilocam.events.rules.track_rules import RuleHit, find_hits
from kilocam.events.rules.tracks import ObjectTrack, TrackPoint, build_track

S = 1_000_000
LEFT = {"kind": "line", "line": [[0.22, 0.52], [0.22, 0.28]], "classes": ["person"]}
RIGHT = {"kind": "line", "line": [[0.68, 0.8], [0.68, 0.2]], "classes": ["person"]}
WESTWARDS = (18.7, 20.9, 26.1, 54.1, 60.6, 71.6)
EASTWARDS = (29.1, 63.7, 65.4, 74.4)
"""Over the left line; at 68.7 s somebody turns round on it."""


@pytest.fixture(scope="module")
def walkers() -> list[ObjectTrack]:
    """The first 79 s at 2 pictures a second, as in the analysis of whole windows."""
    detector = SsdliteDetector(load_model(DETECTOR_MODEL, models_directory()))
    tracker = Tracker(CameraKey("default", "street"))
    sights: dict[str, list[TrackPoint]] = defaultdict(list)
    labels: dict[str, str] = {}

    def take() -> None:
        for each in tracker.findings():
            labels[each.event_id] = each.label
            sights[each.event_id] += [TrackPoint(b.at_us, b.box, each.label) for b in each.boxes]

    with av.open(str(cache_directory() / "footage" / "vtest.avi")) as container:
        for number, frame in enumerate(container.decode(video=0)):
            at_us = number * S // 10
            if number % 5:
                continue
            if at_us % (2 * S) == 0:
                take()
                tracker.begin_window(at_us)
            pixels = frame.reformat(300, 300, "rgb24").to_ndarray().astype(np.uint8)
            tracker.update(detector.detect(pixels, 768 / 576, at_us), at_us, 768 / 576)
    take()
    return [build_track(event, labels[event], seen) for event, seen in sights.items()]


def crossed(walkers: list[ObjectTrack], line: Mapping[str, object]) -> list[RuleHit]:
    rule = parse_rule("line", line)
    return [hit for track in walkers for hit in find_hits(track, rule, {})]


def test_line_crossings_match_manual_count(walkers: list[ObjectTrack]) -> None:
    hits = crossed(walkers, LEFT)
    for direction, seen in (("right_to_left", WESTWARDS), ("left_to_right", EASTWARDS)):
        found = sorted(hit.at_us / S for hit in hits if hit.direction == direction)
        assert len(found) == len(seen), found
        assert all(abs(a - b) <= 0.5 for a, b in zip(found, seen, strict=True)), found


def test_busy_line_nearly_matches_manual_count(walkers: list[ObjectTrack]) -> None:
    """The manual count of groups is uncertain: 34 to 36."""
    assert 33 <= len(crossed(walkers, RIGHT)) <= 37
