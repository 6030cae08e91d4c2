"""Accuracy of colour names: precision and recall against labels.

    python -m bench.colours

`labels/colours.json` describes objects that the detector found in the demo's footage: the colours
each object `has`, and those it `may` be called. The thresholds of
`kilocam.analysis.detection.colours` were tuned with the same objects, and only two cars are among
them. So the figures are too good.

The second table shows the colours of events: people on the campus, as a busy analyst follows them.
Some windows are analysed completely, some only by their key frame, some not at all. Nobody there
wears the colours in `NOT_WORN`.
"""

import json
import random
from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import replace
from pathlib import Path
from typing import Any

import av

from kilocam.analysis import cache_directory, models_directory
from kilocam.analysis.detection.colours import COLOURS, Pixels, main_colours, measure_colours
from kilocam.analysis.detection.detector import THRESHOLD
from kilocam.analysis.detection.plugins import make_detector
from kilocam.analysis.detection.tracking.object_tracker import Tracker
from kilocam.analysis.models.manifest import DETECTOR_MODEL, load_model
from kilocam.core import CameraKey, Detection

LABELS = Path(__file__).parent / "labels" / "colours.json"
SIDE = 300
"""Width and height of the detector's input; the aspect ratio is not kept."""


def pictures(objects: list[dict[str, Any]]) -> dict[tuple[str, int], Pixels]:
    """The labelled frames, by file and number."""
    wanted = {(each["file"], each["frame"]) for each in objects}
    found: dict[tuple[str, int], Pixels] = {}
    for file in sorted({name for name, _ in wanted}):
        with av.open(str(cache_directory() / "footage" / file)) as container:
            for number, frame in enumerate(container.decode(video=0)):
                if (file, number) in wanted:
                    small = frame.reformat(SIDE, SIDE, "rgb24", interpolation="AREA")
                    found[file, number] = small.to_ndarray()
    return found


NOT_WORN = {"yellow", "orange", "green", "brown"}
_RUNS, _WINDOW, _FRAME_US = 100, 20, 100_000
"""The film has ten pictures per second, and a window has two seconds."""

Found = Mapping[int, Sequence[Detection]]


def detect_campus() -> Found:
    """Detections in each picture of the campus, with their colours."""
    detector = make_detector(load_model(DETECTOR_MODEL, models_directory()))
    found: dict[int, list[Detection]] = {}
    with av.open(str(cache_directory() / "footage" / "vtest.avi")) as container:
        for number, frame in enumerate(container.decode(video=0)):
            pixels = frame.reformat(SIDE, SIDE, "rgb24", interpolation="AREA").to_ndarray()
            seen = detector.detect(pixels, frame.width / frame.height, number * _FRAME_US)
            found[number] = [
                replace(each, colours=measure_colours(pixels, each.box))
                if each.score >= THRESHOLD
                else each
                for each in seen
            ]
    return found


def people(found: Found, seed: int) -> list[tuple[str, ...]]:
    """The colours of each person's event, for one random selection of analysed windows."""
    rng = random.Random(seed)
    tracker = Tracker(CameraKey("default", "yard"))
    events: dict[str, tuple[str, ...]] = {}
    for first in range(rng.randrange(_WINDOW), len(found) - _WINDOW, _WINDOW):
        if rng.random() < 0.15:
            continue
        tracker.begin_window(first * _FRAME_US)
        end = first + (_WINDOW if rng.random() < 0.6 else 1)
        for number in range(first, end, rng.choice((5, 10))):
            tracker.update(found[number], number * _FRAME_US, 4 / 3)
        for each in tracker.findings():
            if each.label == "person":
                events[each.event_id] = each.colours or events.get(each.event_id, ())
    return list(events.values())


def main() -> None:
    """Print two tables."""
    objects = json.loads(LABELS.read_text())
    frames = pictures(objects)
    right, wrong, missed = Counter[str](), Counter[str](), Counter[str]()
    for each in objects:
        found = main_colours(
            measure_colours(frames[each["file"], each["frame"]], tuple(each["box"]))
        )
        right.update(name for name in found if name in each["has"])
        wrong.update(name for name in found if name not in each["has"] + each["may"])
        missed.update(name for name in each["has"] if name not in found)
    print(f"{len(objects)} objects")
    print(f"{'colour':10} {'precision':>12} {'recall':>12}")
    for name in COLOURS:
        named, labelled = right[name] + wrong[name], right[name] + missed[name]
        if named or labelled:
            print(f"{name:10} {f'{right[name]}/{named}':>12} {f'{right[name]}/{labelled}':>12}")
    detections = detect_campus()
    events = [colours for seed in range(_RUNS) for colours in people(detections, seed)]
    print(f"{len(events)} events of people in {_RUNS} runs")
    for name, count in Counter(name for colours in events for name in colours).most_common():
        print(f"{name:10} {count:>12}{' worn by nobody' if name in NOT_WORN else ''}")
    print(f"{'none':10} {sum(not colours for colours in events):>12}")


if __name__ == "__main__":
    main()
