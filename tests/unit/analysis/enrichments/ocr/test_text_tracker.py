from kilocam.analysis.enrichments.ocr.request_queue import OcrOptions
from kilocam.analysis.enrichments.ocr.text_tracker import MAX_AGE_US, TextTracker
from kilocam.analysis.enrichments.ocr.types import TextLine
from kilocam.core import CameraKey
from kilocam.events.kinds.analysis_results import Contribution

GATE = CameraKey("default", "gate")
S = 1_000_000
HERE, THERE = (0.1, 0.1, 0.2, 0.05), (0.6, 0.6, 0.2, 0.05)


def _line(text: str, box: tuple[float, float, float, float] = HERE, score: float = 0.9) -> TextLine:
    return TextLine(text=text, score=score, box=box)


def _step(tracker: TextTracker, second: int, *lines: TextLine) -> tuple[Contribution, ...]:
    return tracker.add_lines(second * S, second * S, lines)


def _ids(seen: tuple[Contribution, ...]) -> list[str]:
    return [each.event_id for each in seen]


def test_ocr_errors_do_not_open_a_new_event() -> None:
    tracker = TextTracker(GATE)
    [first] = _step(tracker, 0, _line("LOADING BAY 7"))
    [again] = _step(tracker, 40, _line("L0ADING BAY 7", (0.12, 0.1, 0.2, 0.05)))
    assert first.opens
    assert not again.opens
    assert again.event_id == first.event_id
    assert (again.label, again.text) == ("text", "L0ADING BAY 7")


def test_different_text_in_the_same_place_opens_an_event() -> None:
    tracker = TextTracker(GATE)
    [first] = _step(tracker, 0, _line("OPEN"))
    [second] = _step(tracker, 10, _line("CLOSED"))
    assert second.opens
    assert second.event_id != first.event_id


def test_moving_text_stays_one_event_unless_it_is_short() -> None:
    tracker = TextTracker(GATE)
    van, short = _line("Miller & Sons"), _line("7B", THERE)
    before = _step(tracker, 0, van, short)
    after = _step(tracker, 40, _line("MILLER & SONS", THERE), _line("7B", (0.1, 0.8, 0.05, 0.05)))
    assert _ids(after)[0] == _ids(before)[0]
    assert [each.opens for each in after] == [False, True]


def test_known_text_contributes_with_a_higher_score_or_after_a_while() -> None:
    tracker = TextTracker(GATE)
    contributed = [
        second
        for second in range(0, 100, 4)
        if _step(tracker, second, _line("EXIT", score=0.95 if second == 12 else 0.9))
    ]
    assert contributed == [0, 12, 44, 76]


def test_many_lines_keep_their_events() -> None:
    tracker = TextTracker(GATE)
    lines = [_line(f"LINE {n}", (0.1, n / 100, 0.2, 0.005)) for n in range(40)]
    first = _ids(_step(tracker, 0, *lines))
    assert _ids(_step(tracker, 60, *lines)) == first


def test_equal_lines_in_one_picture_are_separate_events() -> None:
    tracker = TextTracker(GATE)
    _step(tracker, 0, _line("STOP HERE"))
    seen = _step(tracker, 40, _line("STOP HERE"), _line("STOP HERE", THERE))
    assert len(set(_ids(seen))) == 2


def test_text_opens_a_new_event_after_the_maximum_age() -> None:
    tracker = TextTracker(GATE)
    [first] = _step(tracker, 0, _line("EXIT"))
    whole_us = OcrOptions().whole_picture_interval_us + OcrOptions().max_wait_us
    [kept] = tracker.add_lines(whole_us, whole_us, [_line("EXIT")])
    assert kept.event_id == first.event_id
    [late] = tracker.add_lines(3 * MAX_AGE_US, 3 * MAX_AGE_US, [_line("EXIT")])
    assert late.opens


def test_text_that_appeared_with_a_change_ends_with_it() -> None:
    tracker = TextTracker(GATE)
    [first] = tracker.add_lines(0, 0, [_line("EXIT")], changed=(0.0, 0.0, 0.5, 0.5))
    tracker.update_background(2 * S, (0.05, 0.0, 0.3, 0.3))
    tracker.update_background(4 * S, None)
    [same] = tracker.add_lines(6 * S, 6 * S, [_line("EXIT")], changed=(0.0, 0.0, 0.5, 0.5))
    assert same.event_id == first.event_id
    tracker.update_background(8 * S, (0.1, 0.1, 0.02, 0.05))  # a fading remainder
    tracker.update_background(10 * S, None)
    [other] = tracker.add_lines(12 * S, 12 * S, [_line("EXIT")], changed=(0.0, 0.0, 0.5, 0.5))
    assert other.opens


def test_text_ends_after_two_misses_in_its_region() -> None:
    tracker = TextTracker(GATE)
    [first] = _step(tracker, 0, _line("EXIT"))
    assert tracker.add_lines(4 * S, 4 * S, [], region=(0.6, 0.6, 0.3, 0.3)) == ()
    assert tracker.add_lines(6 * S, 6 * S, [], region=(0.0, 0.0, 0.5, 0.5)) == ()
    [same] = _step(tracker, 8, _line("EXIT"))
    assert same.event_id == first.event_id
    for second in (12, 20):
        tracker.add_lines(second * S, second * S, [], region=(0.0, 0.0, 0.5, 0.5))
    [other] = _step(tracker, 30, _line("EXIT"))
    assert other.opens


def test_static_text_does_not_end_without_change() -> None:
    tracker = TextTracker(GATE)
    [first] = _step(tracker, 0, _line("EXIT"))
    for second in range(2, 20, 2):
        tracker.update_background(second * S, None)
    [again] = _step(tracker, 60, _line("EXIT"))
    assert again.event_id == first.event_id


def test_event_ids_differ_by_camera_window_and_line() -> None:
    one = _step(TextTracker(GATE), 0, _line("EXIT"), _line("WAY OUT", THERE))
    other = _step(TextTracker(GATE), 2, _line("EXIT"))
    yard = TextTracker(CameraKey("default", "yard")).add_lines(0, 0, [_line("EXIT")])
    assert len({*_ids(one), *_ids(other), *_ids(yard)}) == 4
    assert _ids(one) == _ids(_step(TextTracker(GATE), 0, _line("EXIT"), _line("WAY OUT", THERE)))
