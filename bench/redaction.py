"""Measures how well redaction hides people and vehicles, with labelled real footage.

    python -m bench.redaction

The films are blurred as in playback, four seconds at a time, and each labelled picture also as a
snapshot. The campus film is also tested in a corner of a large picture. Only some parts of an
object identify it: the top seventh of a person's box (the head), and the lower two thirds of a
vehicle's box. An object is visible if more than a quarter of that part is unchanged. Objects that
are more than half hidden are counted separately.
"""

import time
from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator
from itertools import islice

import numpy as np
from av.video.frame import VideoFrame
from numpy.typing import NDArray

from kilocam.analysis import RedactionDetector, cache_directory, models_directory
from kilocam.cli.bench.quality.labelled_clips import clip_pictures
from kilocam.cli.bench.quality.labels import LabelledPicture, Labels, read_labels
from kilocam.cli.bench.quality.run import FILMS, LABELS
from kilocam.cli.bench.quality.small_objects import place_in_large_picture
from kilocam.core.types.geometry import Box
from kilocam.media.codecs import DecodedPicture
from kilocam.media.codecs.video_redaction import VideoRedactor

SEGMENT_S = 4
VISIBLE = 0.25
"""An object is visible if a larger share of its identifying part is unchanged."""
KIND = {"heads": "person", "people": "person", "vehicles": "vehicle"}
Same = NDArray[np.bool_]


def main() -> None:
    """Print a table."""
    known = [read_labels(LABELS / f"{name}.json") for name in FILMS]
    films = [(each, clip_pictures(each.film, cache_directory())) for each in known]
    films.append(place_in_large_picture(known[0], cache_directory()))
    finder = RedactionDetector(models_directory())
    print(
        "| film | blur | output | visible | visible, half hidden | blurred share of the picture |"
    )
    print("|---|---|---|---|---|---|")
    for labels, shown in films:
        measure(labels, shown, finder)


def measure(labels: Labels, shown: Iterator[DecodedPicture], finder: RedactionDetector) -> None:
    """Print a line for each use of the film's labels, and the cost."""
    labelled = {each.number: (span.use, each) for span in labels.spans for each in span.pictures}
    counts: defaultdict[tuple[str, str, str], Counter[str]] = defaultdict(Counter)
    first, spent, blurred_s = 0, 0.0, 0.0
    while first <= max(labelled):
        frames = [_frame(each) for each in islice(shown, SEGMENT_S * labels.fps)]
        numbers = [number for number in range(len(frames)) if first + number in labelled]
        for hides in [each for each in KIND if KIND[each] in labels.kinds and numbers]:
            began = time.process_time()
            film = blurred(frames, hides, labels.fps, finder)
            spent += time.process_time() - began
            blurred_s += len(frames) / labels.fps
            for number in numbers:
                use, picture = labelled[first + number]
                [still] = blurred([frames[number]], hides, labels.fps, finder)
                for how, made in (("film", film[number]), ("snapshot", still)):
                    same = made.to_ndarray() == frames[number].to_ndarray()
                    count(counts[use, hides, how], picture, same[: made.height], KIND[hides])
        first += len(frames)
    for (use, hides, how), of in sorted(counts.items()):
        print(
            f"| {labels.film}, {use} | {hides} | {how} | {of['seen visible']} of {of['seen']} | "
            f"{of['half visible']} of {of['half']} | {of['percent'] / of['pictures']:.0f} % |"
        )
    print(f"| {labels.film}: {spent / blurred_s:.2f} s of CPU time per second of film | | | | | |")


def _frame(picture: DecodedPicture) -> VideoFrame:
    return VideoFrame.from_ndarray(picture.rgb(), format="rgb24").reformat(format="yuv420p")


def blurred(
    frames: Iterable[VideoFrame], hides: str, fps: int, finder: RedactionDetector
) -> list[VideoFrame]:
    """Redact consecutive pictures as for viewers."""
    redactor = VideoRedactor((hides,), finder.find, fps)
    shown: list[VideoFrame] = []
    for number, frame in enumerate(frames):
        frame.pts = number
        shown += redactor.push(frame)
    return [*shown, *redactor.finish()]


def count(counter: Counter[str], picture: LabelledPicture, same: Same, kind: str) -> None:
    """Count the objects of one picture that are still visible."""
    boxes = [("seen", each.kind, each.box) for each in picture.seen]
    boxes += [("half", each.kind, each.box) for each in picture.unclear if not each.region]
    for how, what, box in boxes:
        if what == kind:
            counter[how] += 1
            counter[f"{how} visible"] += int(part(same, box, kind).mean() > VISIBLE)
    counter["percent"] += round(100 * (1 - same.mean()))
    counter["pictures"] += 1


def part(same: Same, box: Box, kind: str) -> Same:
    """The part of a box that identifies the object."""
    x, y, w, h = box
    if kind == "person":
        x, w, h = x + 0.3 * w, 0.4 * w, h / 7
    else:
        y, h = y + h / 3, h * 2 / 3
    high, wide = same.shape
    rows = slice(int(y * high), int((y + h) * high) + 1)
    return same[rows, int(x * wide) : int((x + w) * wide) + 1]


if __name__ == "__main__":
    main()
