"""The shipped tracker and the reference tracker on synthetic labels."""

from kilocam.cli.bench.quality.detection_metrics import FoundObject, count_identities
from kilocam.cli.bench.quality.detector_accuracy import (
    DetectedPictures,
    DetectedSpan,
    judge,
    run_reference_tracker,
    run_tracker,
    tracker_section,
)
from kilocam.cli.bench.quality.labels import LabelledObject, LabelledPicture, LabelledSpan, Labels
from kilocam.core import Detection
from kilocam.core.types.geometry import Box

FPS = 10


def walk(step: float, score: float = 0.9) -> list[tuple[LabelledPicture, list[Detection]]]:
    """One person who goes to the right, found in each picture."""
    pictures = []
    for at in range(8):
        box: Box = (0.1 + at * step, 0.4, 0.05, 0.2)
        number = at * 5
        detection = Detection(label="person", score=score, box=box, at_us=number * 1_000_000 // FPS)
        seen = LabelledObject(id="p", kind="person", box=box)
        pictures.append((LabelledPicture(number=number, seen=(seen,), unclear=()), [detection]))
    return pictures


def idf1(shown: DetectedPictures, sights: list[list[FoundObject]]) -> float:
    pairs = [(picture, each) for (picture, _), each in zip(shown, sights, strict=True)]
    return count_identities(pairs, "person").idf1


def watched(pictures: DetectedPictures) -> DetectedSpan:
    span = LabelledSpan(use="judging", pictures=tuple(picture for picture, _ in pictures))
    labels = Labels(
        film="made up",
        fps=FPS,
        kinds=frozenset({"person"}),
        identities=True,
        covers=(),
        spans=(span,),
    )
    return DetectedSpan(labels=labels, span=span, aspect=16 / 9, pictures=pictures)


def test_tracker_follows_boxes_that_do_not_overlap() -> None:
    shown = walk(step=0.07)
    assert idf1(shown, run_tracker(shown, FPS, 16 / 9, 4)) == 1
    assert idf1(shown, run_reference_tracker(shown)) < 0.3


def test_low_scores_start_no_track() -> None:
    assert not any(run_tracker(walk(step=0.01, score=0.3), FPS, 16 / 9, 4))
    assert not any(run_reference_tracker(walk(step=0.01, score=0.3)))


def test_incomplete_last_window_counts() -> None:
    shown = walk(step=0.01)[:6]
    assert [len(each) for each in run_tracker(shown, FPS, 16 / 9, 4)] == [1] * 6


def test_kinds_without_labels_are_ignored() -> None:
    (picture, (person,)) = walk(step=0.1)[0]
    bag = Detection(label="handbag", score=0.9, box=(0.7, 0.7, 0.1, 0.1), at_us=0)
    (judged,) = judge(watched([(picture, [person, bag])]), 0.4)
    assert judged.wrong == ()
    assert len(judged.right) == 1


def test_section_compares_both_rates_with_the_reference() -> None:
    section = tracker_section([watched(walk(step=0.07))])
    names = [figure.name.removeprefix("made up, judging, ") for figure in section.figures]
    assert names[0] == "2 pictures a second: IDF1"
    assert names[2] == "key frames alone: IDF1"
    assert section.figures[0].value == 1
    assert section.figures[0].reference is not None
    assert section.figures[0].reference < 0.3
    assert "1 events" in section.notes[0]
