"""Accuracy of the detector and the tracker on labelled footage."""

import itertools
from collections import Counter
from collections.abc import Iterable, Sequence
from dataclasses import dataclass

from kilocam.analysis.detection.detector import MIN_SCORE, THRESHOLD, Pixels
from kilocam.analysis.detection.motion.motion_detection import (
    HEIGHT,
    WIDTH,
    Background,
    Mask,
    detect_motion,
)
from kilocam.analysis.detection.picture_detection import (
    add_appearances,
    add_closer,
    detect_closer,
    detect_whole,
)
from kilocam.analysis.detection.plugins import Detector
from kilocam.analysis.detection.tracking.object_tracker import Tracker
from kilocam.analysis.models.manifest import Model
from kilocam.analysis.picture_reader import StoredPicture
from kilocam.analysis.pictures import Picture
from kilocam.cli.bench.quality.detection_metrics import (
    FoundObject,
    IdentityCounts,
    Matched,
    average_precision,
    count_detections,
    count_identities,
    match,
)
from kilocam.cli.bench.quality.labels import LabelledObject, LabelledPicture, LabelledSpan, Labels
from kilocam.cli.bench.quality.result_table import Measure, MeasureSection
from kilocam.core import CameraKey, Detection, group_values
from kilocam.core.types.geometry import iou
from kilocam.core.types.object_classes import KIND_OF, KINDS
from kilocam.media.codecs import DecodedPicture

_KEY_S = 2
_WINDOW = 4
"""Number of labelled pictures in a fully analysed window of 2 s."""
_KEPT_OVERLAP = 0.3
"""Minimum overlap for the reference tracker: Bochinski's value for low frame rates."""
_CLOSE = 0.1
"""Overlap from which two objects hide each other."""
_FAR = 0.1
"""Share of the picture's height below which an object is far away."""
_EDGE = 0.005
_BEFORE = {
    ("vtest.avi", "person"): (
        0.95,
        0.85,
        "74 other people of this campus, labelled before this code was written",
    )
}
"""Precision and recall from an independent measurement."""
_COCO = "COCO mAP .5:.95, 80 classes, as published (Sandler 2018); not comparable: other pictures"
_IOU = "IOU tracker (Bochinski 2017), the same boxes"
_PUBLISHED = (
    "published, for scale: IDF1 .77 of ByteTrack on MOT17 (Zhang 2022); not comparable: "
    "30 pictures a second, a far larger detector"
)

DetectedPictures = Sequence[tuple[LabelledPicture, Sequence[Detection]]]


@dataclass(frozen=True, slots=True, kw_only=True)
class DetectedSpan:
    """A labelled span of a film, and the detections in each of its pictures."""

    labels: Labels
    span: LabelledSpan
    aspect: float
    pictures: DetectedPictures


def detect_labelled_pictures(
    labels: Labels, shown: Iterable[DecodedPicture], detector: Detector, *, enlarge: bool = False
) -> list[DetectedSpan]:
    """Run the detector on the labelled pictures of a film, as in the analysis.

    `enlarge` also runs it on the enlarged changes. The background for these is updated
    every 2 s.
    """
    wanted = {each.number for span in labels.spans for each in span.pictures}
    found: dict[int, Sequence[Detection]] = {}
    aspect, background = 1.0, None
    for number, each in enumerate(itertools.islice(shown, max(wanted) + 1)):
        picture = StoredPicture(number * 1_000_000 // labels.fps, each)
        if number % (_KEY_S * labels.fps) == 0:
            background = detect_motion(background, picture.grey(WIDTH, HEIGHT), picture.at_us)[1]
        if number in wanted:
            aspect = picture.width / picture.height
            found[number] = _detect(picture, background, detector, enlarge=enlarge)
    return [
        DetectedSpan(
            labels=labels,
            span=span,
            aspect=aspect,
            pictures=[(each, found[each.number]) for each in span.pictures],
        )
        for span in labels.spans
    ]


def _detect(
    picture: StoredPicture, background: Background | None, detector: Detector, *, enlarge: bool
) -> Sequence[Detection]:
    change, _ = detect_motion(background, picture.grey(WIDTH, HEIGHT), picture.at_us)
    changed = change.changed_cells if change.changed else None
    find = detect_with_tiles if enlarge else detect_whole
    return add_appearances(*find(detector, picture, changed))


def detect_with_tiles(
    detector: Detector, picture: Picture, changed: Mask | None
) -> tuple[list[Detection], Pixels]:
    """The steps of the pipeline for a key frame: `detect_whole`, then the enlarged changes."""
    found, pixels = detect_whole(detector, picture, changed)
    runs = () if changed is None else detect_closer(detector, picture, changed, found)
    return add_closer(detector, found, [each for run in runs for each in run]), pixels


def detector_section(model: Model, spans: Sequence[DetectedSpan]) -> MeasureSection:
    """Precision and recall at the score from which events start, by film, use and kind."""
    figures: list[Measure] = []
    by_use = group_values((f"{one.labels.film}, {one.span.use}", one) for one in spans)
    for name, some in by_use.items():
        judged = [each for one in some for each in judge(one, THRESHOLD)]
        for kind in sorted({seen.kind for one in some for p, _ in one.pictures for seen in p.seen}):
            count = count_detections(judged, kind)
            before = _BEFORE.get((some[0].labels.film, kind), (None, None, ""))
            figures += [
                Measure(
                    name=f"{name}, {kind}: precision",
                    value=count.precision,
                    of=count.right + count.wrong,
                    reference=before[0],
                    reference_is=before[2],
                ),
                Measure(
                    name=f"{name}, {kind}: recall",
                    value=count.recall,
                    of=count.labelled,
                    reference=before[1],
                    reference_is=before[2],
                ),
            ]
        everything = [each for one in some for each in judge(one, MIN_SCORE)]
        people = count_detections(everything, "person").labelled
        ap = average_precision(everything, "person")
        figures.append(
            Measure(
                name=f"{name}, person: AP .5",
                value=ap,
                of=people,
                reference=0.22,
                reference_is=_COCO,
            )
        )
    every = [(one.labels, each) for one in spans for each in judge(one, THRESHOLD)]
    return MeasureSection(
        name="detector",
        model=f"{model.manifest.name} {model.manifest.version}, from score {THRESHOLD} up",
        figures=tuple(figures),
        notes=(*_missed(every), *_wrong(every)),
    )


def judge(detected: DetectedSpan, min_score: float) -> list[Matched]:
    """Match the detections from a score on; kinds without labels are ignored."""
    return [
        match(
            picture,
            [
                e
                for e in map(_found, found)
                if e.score >= min_score and e.kind in detected.labels.kinds
            ],
        )
        for picture, found in detected.pictures
    ]


def tracker_section(spans: Sequence[DetectedSpan]) -> MeasureSection:
    """IDF1 of people at the two rates of analysis, compared with a reference tracker."""
    figures: list[Measure] = []
    notes: list[str] = []
    for one in spans:
        if not one.labels.identities:
            continue
        name = f"{one.labels.film}, {one.span.use}"
        for rate, step in (("2 pictures a second", 1), ("key frames alone", _WINDOW)):
            shown = one.pictures[::step]
            ideal = [(picture, _as_detections(picture, one.labels.fps)) for picture, _ in shown]
            ours = _people(shown, run_tracker(shown, one.labels.fps, one.aspect, _WINDOW // step))
            plain = _people(shown, run_reference_tracker(shown))
            perfect = _people(
                shown, run_tracker(ideal, one.labels.fps, one.aspect, _WINDOW // step)
            )
            figures += [
                Measure(
                    name=f"{name}, {rate}: IDF1",
                    value=ours.idf1,
                    of=ours.labelled,
                    reference=plain.idf1,
                    reference_is=_IOU,
                ),
                Measure(
                    name=f"{name}, {rate}: IDF1 if the detector missed nothing",
                    value=perfect.idf1,
                    of=perfect.labelled,
                    reference=_people(ideal, run_reference_tracker(ideal)).idf1,
                    reference_is=_IOU,
                ),
            ]
            notes.append(f"{name}, {rate}: {ours.objects} people became {ours.tracks} events")
    return MeasureSection(
        name="tracker",
        model="kilocam.analysis.detection.tracking.object_tracker, people, with the detector above",
        figures=tuple(figures),
        notes=(*notes, _PUBLISHED),
    )


def run_tracker(
    pictures: DetectedPictures, fps: int, aspect: float, window: int
) -> list[list[FoundObject]]:
    """Run the shipped tracker; `window` is the number of pictures in a window."""
    tracker = Tracker(CameraKey("bench", "labels"))
    tracked: dict[int, list[FoundObject]] = {}
    for at, (picture, found) in enumerate(pictures):
        at_us = _at_us(picture, fps)
        if at % window == 0:
            tracker.begin_window(at_us)
        tracker.update(found, at_us, aspect)
        if (at + 1) % window and at + 1 < len(pictures):
            continue
        for track in tracker.tracks:  # end of the window: collect its contribution
            for seen in track.sightings if track.event_id else ():
                tracked.setdefault(seen.at_us, []).append(
                    FoundObject(kind=track.kind, box=seen.box, id=track.event_id)
                )
    return [tracked.get(_at_us(picture, fps), []) for picture, _ in pictures]


def run_reference_tracker(pictures: DetectedPictures) -> list[list[FoundObject]]:
    """Run the reference tracker: a track continues with the largest overlap, or ends."""
    tracks: list[FoundObject] = []
    tracked: list[list[FoundObject]] = []
    names = itertools.count()
    for _, found in pictures:
        free = [_found(each) for each in found if each.score >= THRESHOLD]
        going: list[FoundObject] = []
        for track in tracks:
            fits = [each for each in free if each.kind == track.kind]
            best = max(fits, key=lambda each: iou(each.box, track.box), default=None)
            if best is not None and iou(best.box, track.box) >= _KEPT_OVERLAP:
                free.remove(best)
                going.append(FoundObject(kind=best.kind, box=best.box, id=track.id))
        going += [FoundObject(kind=each.kind, box=each.box, id=str(next(names))) for each in free]
        tracks = going
        tracked.append(going)
    return tracked


def _people(shown: DetectedPictures, tracked: Sequence[Sequence[FoundObject]]) -> IdentityCounts:
    pairs = [(picture, each) for (picture, _), each in zip(shown, tracked, strict=True)]
    return count_identities(pairs, "person")


def _as_detections(picture: LabelledPicture, fps: int) -> list[Detection]:
    at_us = _at_us(picture, fps)
    return [
        Detection(label=KINDS[each.kind][0], score=1.0, box=each.box, at_us=at_us)
        for each in picture.seen
    ]


def _at_us(picture: LabelledPicture, fps: int) -> int:
    return picture.number * 1_000_000 // fps


def _found(detection: Detection) -> FoundObject:
    return FoundObject(kind=KIND_OF[detection.label], box=detection.box, score=detection.score)


def _missed(judged: Sequence[tuple[Labels, Matched]]) -> list[str]:
    """Number of missed objects by kind and reason; only the first matching reason counts."""
    there, missed = Counter[tuple[str, str]](), Counter[tuple[str, str]]()
    for labels, each in judged:
        every = [*each.missed, *(seen for seen, _ in each.right)]
        for seen in every:
            what = seen.kind, _circumstance(labels, seen, every)
            there[what] += 1
            missed[what] += seen in each.missed
    texts = {what: f"{missed[what]} of {many} {what[1]}" for what, many in sorted(there.items())}
    return [
        f"{kind}s missed: " + ", ".join(text for (each, _), text in texts.items() if each == kind)
        for kind in sorted({kind for kind, _ in there})
    ]


def _circumstance(labels: Labels, seen: LabelledObject, every: Sequence[LabelledObject]) -> str:
    x, _, w, h = seen.box
    if any(iou(cover, seen.box) > _CLOSE for cover in labels.covers):
        return "behind a sign"
    if any(each is not seen and iou(each.box, seen.box) > _CLOSE for each in every):
        return "in front of or behind another"
    if x < _EDGE or x + w > 1 - _EDGE:
        return "cut by the side of the picture"
    return "far away" if h < _FAR else "in plain sight"


def _wrong(judged: Sequence[tuple[Labels, Matched]]) -> list[str]:
    """Number of wrong detections, and of those that overlap a real object."""
    wrong, misplaced = Counter[str](), Counter[str]()
    for _, each in judged:
        there = [*each.missed, *(seen for seen, _ in each.right)]
        for found in each.wrong:
            wrong[found.kind] += 1
            misplaced[found.kind] += any(
                seen.kind == found.kind and iou(seen.box, found.box) > _CLOSE for seen in there
            )
    return [
        f"wrong {kind}s: {many}, {misplaced[kind]} of them misplaced or around two"
        for kind, many in sorted(wrong.items())
    ]
