from dataclasses import replace

import pytest

from kilocam.analysis.detection.tracking.object_tracker import MAX_TRACKS, Tracker
from kilocam.analysis.types import event_id
from kilocam.core import CameraKey, Detection
from kilocam.events.kinds.analysis_results import Contribution

KEY = CameraKey("default", "gate")
S = 1_000_000


def _detection(
    x: float,
    *,
    at: float,
    label: str = "person",
    score: float = 0.9,
    y: float = 0.4,
    w: float = 0.05,
) -> Detection:
    return Detection(label=label, score=score, box=(x, y, w, 0.2), at_us=round(at * S))


def _tracker(window: float = 0) -> Tracker:
    tracker = Tracker(KEY)
    tracker.begin_window(round(window * S))
    return tracker


def _step(tracker: Tracker, at: float, *found: Detection) -> None:
    tracker.update(found, round(at * S), 16 / 9)


def _only(tracker: Tracker) -> Contribution:
    [found] = tracker.findings()
    return found


def test_confident_detection_opens_an_event() -> None:
    tracker = _tracker(window=2)
    _step(tracker, 2, _detection(0.1, at=2))

    found = _only(tracker)
    assert found.opens
    assert found.event_id == event_id(KEY, 2 * S, 0)


def test_doubtful_detection_opens_an_event_when_it_travels() -> None:
    tracker = _tracker()
    _step(tracker, 0, _detection(0.1, at=0, score=0.45))
    assert tracker.findings() == ()

    _step(tracker, 0.5, _detection(0.14, at=0.5, score=0.45))
    assert len(_only(tracker).boxes) == 2


def test_phone_stays_no_car_while_the_detector_misses_its_owner() -> None:
    tracker = _tracker()
    for at in (0, 0.25):
        _step(tracker, at, _detection(0.1 + 0.08 * at, at=at, w=0.1))
    for at in (0.5, 0.75, 1, 1.25):
        phone = _detection(0.14 + 0.08 * at, at=at, label="car", w=0.02)
        _step(tracker, at, replace(phone, is_guess=True))
    assert _only(tracker).label == "person"


def test_object_has_the_colours_of_most_detections() -> None:
    tracker = _tracker()
    for second, shares in enumerate(({"red": 0.6}, {"green": 0.3}, {}, {"red": 0.5, "blue": 0.4})):
        _step(tracker, second / 2, replace(_detection(0.1, at=second / 2), colours=shares))
    # A third of 1.1 is red. Green and blue were found once each, which is too little.
    assert _only(tracker).colours == ("red",)
    tracker.begin_window(2 * S)
    _step(tracker, 2, _detection(0.1, at=2))
    assert _only(tracker).colours == ("red",)


@pytest.mark.parametrize(
    ("sights", "colours"),
    [
        ([("yellow", 0.9)], ()),
        ([("yellow", 0.9), ("yellow", 0.45)], ()),
        ([("yellow", 0.45), ("black", 0.9), ("yellow", 0.5)], ("black",)),
        ([("yellow", 0.9), ("yellow", 0.5)], ("yellow",)),
        ([("grey", 0.9)], ("grey",)),
    ],
)
def test_object_gets_a_hue_after_two_confident_detections(
    sights: list[tuple[str, float]], colours: tuple[str, ...]
) -> None:
    tracker = _tracker()
    for at, (name, score) in enumerate(sights):
        found = replace(_detection(0.1, at=at / 2, score=score), colours={name: 0.6})
        _step(tracker, at / 2, found)
    assert _only(tracker).colours == colours


def test_single_doubtful_detection_is_dropped() -> None:
    tracker = _tracker()
    _step(tracker, 0, _detection(0.1, at=0, score=0.45))
    _step(tracker, 0.5)
    assert len(tracker.tracks) == 1
    _step(tracker, 3)
    assert tracker.tracks == []


def test_weak_detection_only_continues_a_track() -> None:
    tracker = _tracker()
    _step(tracker, 0, _detection(0.1, at=0), _detection(0.7, at=0, score=0.3))
    _step(tracker, 0.5, _detection(0.1, at=0.5, score=0.3), _detection(0.7, at=0.5, score=0.3))

    assert len(_only(tracker).boxes) == 2


def test_walking_person_keeps_one_event_across_windows() -> None:
    tracker = _tracker()
    ids = set()
    for window in range(4):
        tracker.begin_window(window * 2 * S)
        for step in range(4):
            at = window * 2 + step / 2
            _step(tracker, at, _detection(0.1 + 0.05 * at, at=at))
        ids.add(_only(tracker).event_id)
        assert _only(tracker).opens == (window == 0)
        assert len(_only(tracker).boxes) == 4
    assert ids == {event_id(KEY, 0, 0)}


def test_walking_person_is_matched_without_overlap() -> None:
    tracker = _tracker()
    _step(tracker, 0, _detection(0.10, at=0))
    _step(tracker, 2, _detection(0.22, at=2))
    assert len(_only(tracker).boxes) == 2


def test_distant_person_gets_a_new_event() -> None:
    tracker = _tracker()
    _step(tracker, 0, _detection(0.1, at=0))
    _step(tracker, 1, _detection(0.8, at=1))
    assert [len(each.boxes) for each in tracker.findings()] == [1, 1]


def test_people_who_pass_each_other_keep_their_events() -> None:
    tracker = _tracker()
    for step in range(11):
        at, left = step / 2, 0.1 + 0.04 * step
        _step(
            tracker, at, _detection(left, at=at), _detection(0.6 - left, at=at, y=0.45, score=0.8)
        )

    ends = {
        each.event_id: (each.boxes[0].box[0], each.boxes[-1].box[0]) for each in tracker.findings()
    }
    assert len(ends) == 2
    assert all(abs(b - a) > 0.35 for a, b in ends.values())


def test_event_has_the_most_frequent_label() -> None:
    tracker = _tracker()
    for at, label in enumerate(("car", "truck", "car")):
        _step(tracker, at, _detection(0.3, at=at, label=label))
    found = _only(tracker)
    assert (found.label, len(found.boxes)) == ("car", 3)


def test_person_does_not_continue_the_track_of_a_car() -> None:
    tracker = _tracker()
    _step(tracker, 0, _detection(0.3, at=0, label="car"))
    _step(tracker, 1, _detection(0.3, at=1, label="person"))
    assert [each.label for each in tracker.findings()] == ["car", "person"]


def test_lost_track_is_not_continued_later() -> None:
    tracker = _tracker()
    _step(tracker, 0, _detection(0.1, at=0))
    _step(tracker, 5)
    tracker.begin_window(6 * S)
    assert tracker.tracks == []

    _step(tracker, 6, _detection(0.1, at=6))
    assert _only(tracker).event_id == event_id(KEY, 6 * S, 0)


def _visits(pictures: list[tuple[int, float | None]]) -> int:
    """The number of events of a person box with these scores at these times."""
    tracker, ids = _tracker(), set()
    for at, score in pictures:
        tracker.begin_window(at * S)
        _step(tracker, at, *([_detection(0.3, at=at, score=score)] if score else []))
        ids |= {each.event_id for each in tracker.findings()}
    return len(ids)


def test_new_visitor_does_not_vanish_into_the_track_of_one_who_stood_there() -> None:
    assert _visits([(at, None if 12 < at < 30 else 0.9) for at in range(0, 38, 2)]) == 2


def test_tracks_age_while_no_picture_is_analysed() -> None:
    assert _visits([(0, 0.9), (2, 0.9), (600, 0.3), (602, 0.9)]) == 2


def test_parked_car_keeps_its_event_when_pictures_miss_it() -> None:
    tracker = _tracker()
    for at in range(0, 14, 2):
        _step(tracker, at, _detection(0.3, at=at, label="car"))
    for at in range(14, 60, 2):
        _step(tracker, at)
    _step(tracker, 60, _detection(0.3, at=60, label="car"))
    assert len(_only(tracker).boxes) == 8


def test_still_object_contributes_every_30_seconds() -> None:
    tracker = _tracker()
    reported = []
    for at in range(0, 120, 2):
        tracker.begin_window(at * S)
        _step(tracker, at, _detection(0.3, at=at, label="car"))
        reported += [at for each in tracker.findings() if each.still]
    assert reported == [0, 2, 4, 6, 8, 38, 68, 98]  # a new track is reported in each window
    assert not tracker.moving


def test_repeated_window_contributes_the_same_event() -> None:
    tracker = _tracker(window=2)
    _step(tracker, 2, _detection(0.1, at=2))
    first = _only(tracker)
    _step(tracker, 2.5, _detection(0.12, at=2.5), _detection(0.7, at=2.5))

    again, other = tracker.findings()
    assert (again.event_id, again.boxes[:1]) == (first.event_id, first.boxes)
    assert other.event_id == event_id(KEY, 2 * S, 1)


def test_number_of_tracks_is_limited() -> None:
    tracker = _tracker()
    _step(tracker, 0, *(_detection(i / 200, at=0, w=0.001) for i in range(150)))
    assert len(tracker.tracks) == MAX_TRACKS
