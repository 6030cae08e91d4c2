import time

from kilocam.core import Gap, GapCause, Span
from kilocam.recording.log.read.coverage import build_coverage

S = 1_000_000


def span(start: float, end: float) -> Span:
    return Span(start_us=int(start * S), end_us=int(end * S))


def gap(start: float, end: float, cause: GapCause = GapCause.SILENT) -> Gap:
    return Gap(start_us=int(start * S), end_us=int(end * S), cause=cause)


def test_short_holes_are_no_gaps() -> None:
    footage = [span(0, 0.5), span(0.52, 1), span(0.9, 2), span(3.5, 4)]
    assert build_coverage(footage, [], 0, 4 * S) == ([span(0, 4)], [])


def test_long_hole_is_an_unknown_gap() -> None:
    spans, gaps = build_coverage([span(0, 1), span(4, 5)], [], 0, 5 * S)
    assert spans == [span(0, 1), span(4, 5)]
    assert gaps == [gap(1, 4, GapCause.UNKNOWN)]


def test_short_stored_gap_divides_a_span() -> None:
    spans, gaps = build_coverage([span(0, 1), span(1.6, 3)], [gap(1, 1.6)], 0, 3 * S)
    assert spans == [span(0, 1), span(1.6, 3)]
    assert gaps == [gap(1, 1.6)]


def test_footage_replaces_a_gap_of_another_recorder() -> None:
    spans, gaps = build_coverage([span(0, 3), span(5, 8)], [gap(2, 6)], 0, 8 * S)
    assert spans == [span(0, 3), span(5, 8)]
    assert gaps == [gap(3, 5)]


def test_short_rest_of_a_gap_is_ignored() -> None:
    assert build_coverage([span(0, 3), span(5, 8)], [gap(3, 5.05), gap(7.95, 8)], 0, 8 * S) == (
        [span(0, 3), span(5, 8)],
        [gap(3, 5)],
    )


def test_adjacent_gaps_with_the_same_cause_are_joined() -> None:
    parts = [gap(1, 61), gap(61, 121), gap(121, 130, GapCause.REFUSED)]
    _, gaps = build_coverage([span(0, 1), span(130, 131)], parts, 0, 131 * S)
    assert gaps == [gap(1, 121), gap(121, 130, GapCause.REFUSED)]


def test_holes_at_both_ends_are_gaps() -> None:
    spans, gaps = build_coverage([span(10, 11)], [], 0, 20 * S)
    assert spans == [span(10, 11)]
    assert gaps == [gap(0, 10, GapCause.UNKNOWN), gap(11, 20, GapCause.UNKNOWN)]


def test_range_without_records_is_one_gap() -> None:
    assert build_coverage([], [], 0, 5 * S) == ([], [gap(0, 5, GapCause.UNKNOWN)])


def test_first_of_overlapping_gaps_counts() -> None:
    stored_gaps = [gap(1, 20), gap(5, 10, GapCause.REFUSED), gap(12, 22, GapCause.DISK_SLOW)]
    _, gaps = build_coverage([span(0, 1), span(7, 8), span(22, 23)], stored_gaps, 0, 23 * S)
    assert gaps == [gap(1, 7), gap(8, 20), gap(20, 22, GapCause.DISK_SLOW)]


def test_coverage_of_a_week_of_outages_is_fast() -> None:
    minutes = range(0, 120_000, 6)
    footage = [span(minute, minute + 3) for minute in minutes]
    outages = [gap(minute + 3, minute + 6) for minute in minutes]
    started = time.process_time()
    spans, gaps = build_coverage(footage, outages, 0, 120_000 * S)
    assert (spans, gaps) == (footage, outages)
    assert time.process_time() - started < 2
