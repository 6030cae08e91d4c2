import pytest
from tests.fakes.pieces import START_US, piece, session, stretch

from kilocam.core import GopRef
from kilocam.recording.log.gop_tracker import GopTracker

SECOND = 1_000_000


def windows(*, pieces: int, key_every: int) -> list[tuple[float, float]]:
    tracker, opened = GopTracker(), session()
    refs = [
        tracker.feed(opened, made, len(made.payload))
        for made in stretch(pieces=pieces, key_every=key_every)
    ]
    return [at(ref) for ref in refs if ref]


def at(ref: GopRef) -> tuple[float, float]:
    return (ref.start_us - START_US) / SECOND, (ref.gop_us - START_US) / SECOND


def test_window_begins_with_each_key_frame() -> None:
    assert windows(pieces=10, key_every=4) == [(0, 0), (2, 2), (4, 4)]


def test_long_gop_has_a_window_every_two_seconds() -> None:
    assert windows(pieces=20, key_every=14) == [(0, 0), (2, 0), (4, 0), (6, 0), (7, 7), (9, 7)]


def test_video_without_key_frames_has_a_window_every_ten_seconds() -> None:
    tracker, opened = GopTracker(), session()
    refs = [
        tracker.feed(opened, piece(wall_us=START_US + number * 500_000), 8) for number in range(50)
    ]
    assert {at(ref)[1] for ref in refs if ref} == {0, 10, 20}


def test_gop_ends_after_a_minute() -> None:
    tracker, opened = GopTracker(), session()
    refs = [
        tracker.feed(opened, piece(wall_us=START_US + number * 500_000, keyed=number == 0), 8)
        for number in range(170)
    ]
    assert {at(ref)[1] for ref in refs if ref} == {0, 60, 70, 80}


def test_window_has_size_and_complexity_of_the_previous_one() -> None:
    tracker, opened = GopTracker(), session()
    refs = []
    for number in range(5):
        made = piece(
            wall_us=START_US + number * 500_000, keyed=number % 4 == 0, complexity=30.0, sampled=2
        )
        refs.append(tracker.feed(opened, made, 100))
    first, last = refs[0], refs[4]
    assert first is not None
    assert last is not None
    assert (first.bytes_before, first.complexity, first.codec) == (0, 0.0, "h264")
    assert last.bytes_before == 400
    assert last.complexity == pytest.approx(15.0)


def test_late_key_frame_does_not_repeat_its_window() -> None:
    tracker, opened = GopTracker(), session()
    moments = ((0, True), (1, False), (2, False), (2, True), (3, False), (4, True))
    pieces = [piece(wall_us=START_US + at * SECOND, keyed=keyed) for at, keyed in moments]
    refs = [tracker.feed(opened, made, 8) for made in pieces]
    assert [at(ref) for ref in refs if ref] == [(0, 0), (2, 0), (4, 4)]


def test_new_session_begins_a_window() -> None:
    tracker = GopTracker()
    tracker.feed(session(number=1), piece(keyed=True), 8)
    ref = tracker.feed(session(number=2), piece(session=2, wall_us=START_US + SECOND), 8)
    assert ref is not None
    assert (ref.session, *at(ref), ref.bytes_before) == (2, 1, 1, 0)


def test_complexity_is_a_geometric_mean() -> None:
    """Each value counts with its number of frames; pieces without a value are ignored."""
    tracker, opened = GopTracker(), session()
    samples = ((10.0, 1), (3000.0, 3), (0.0, 2), (0.0, 0))
    for number, (complexity, sampled) in enumerate(samples):
        made = piece(
            wall_us=START_US + number * 500_000,
            keyed=not number,
            complexity=complexity,
            sampled=sampled,
        )
        tracker.feed(opened, made, 100)
    ref = tracker.feed(opened, piece(wall_us=START_US + 2 * SECOND, keyed=True), 100)
    assert ref is not None
    assert ref.complexity == pytest.approx((10 * 1000**3) ** 0.25)


def onsets(*pieces: tuple[bool, float]) -> list[tuple[float, float]]:
    """Announced windows with their onsets. Arguments are pieces of 0.5 s: key frame, onset."""
    tracker, opened = GopTracker(), session()
    refs = [
        tracker.feed(
            opened,
            piece(
                wall_us=START_US + number * 500_000,
                keyed=keyed,
                onset=onset,
                complexity=onset,
                sampled=int(onset > 0),
            ),
            8,
        )
        for number, (keyed, onset) in enumerate(pieces)
    ]
    return [(at(ref)[0], ref.onset) for ref in refs if ref]


def test_onset_in_the_first_piece_is_announced_with_the_window() -> None:
    assert onsets((True, 7), (False, 0), (False, 0), (False, 0), (True, 0)) == [(0, 7), (2, 0)]


def test_late_onset_is_announced_once() -> None:
    assert onsets((True, 0), (False, 7), (False, 0), (False, 0), (True, 9)) == [
        (0, 0),
        (0, 7),
        (2, 9),
    ]


def test_later_windows_of_a_gop_have_no_onset() -> None:
    assert onsets((True, 7), *[(False, 0.0)] * 4) == [(0, 7), (2, 0)]
