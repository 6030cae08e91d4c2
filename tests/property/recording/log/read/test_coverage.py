from collections.abc import Sequence
from dataclasses import replace
from itertools import pairwise

from hypothesis import given, settings
from hypothesis import strategies as st

from kilocam.core import Gap, GapCause, Span, merge_spans
from kilocam.recording.log.read.coverage import _MIN_GAP_REST_US, build_coverage

times = st.integers(0, 60_000_000)
stretches = st.lists(st.tuples(times, st.integers(1, 8_000_000)), max_size=12)


@settings(max_examples=150, deadline=None)
@given(stretches, stretches)
def test_coverage_fills_the_time_without_overlap(
    footage: list[tuple[int, int]], typed: list[tuple[int, int]]
) -> None:
    spans, gaps = build_coverage(
        [Span(start_us=start, end_us=start + length) for start, length in footage],
        [
            Gap(start_us=start, end_us=start + length, cause=GapCause.SILENT)
            for start, length in typed
        ],
        0,
        70_000_000,
    )
    parts = [(span.start_us, span.end_us) for span in spans]
    parts = sorted([*parts, *((gap.start_us, gap.end_us) for gap in gaps)])
    assert parts[0][0] == 0
    assert parts[-1][1] == 70_000_000
    assert all(one[1] == two[0] for one, two in pairwise(parts))
    for start, length in footage:
        middle = start + length // 2
        assert any(span.start_us <= middle < span.end_us for span in spans)


def rest_of(gap: Gap, footage: Sequence[Span]) -> list[Gap]:
    """The rest of a gap beside footage (C2), compared with all footage."""
    left: list[Gap] = []
    start = gap.start_us
    for span in footage:
        if span.end_us <= start or span.start_us >= gap.end_us:
            continue
        if span.start_us - start >= _MIN_GAP_REST_US:
            left.append(replace(gap, start_us=start, end_us=span.start_us))
        start = max(start, span.end_us)
    if start == gap.start_us or gap.end_us - start >= _MIN_GAP_REST_US:
        left.append(replace(gap, start_us=start))
    return [part for part in left if part.end_us > part.start_us]


def without_overlap(gaps: Sequence[Gap]) -> list[Gap]:
    """Each gap without the ones that began before it, compared with all of them."""
    ordered = sorted(gaps, key=lambda gap: (gap.start_us, gap.end_us))
    separate = []
    for number, gap in enumerate(ordered):
        covered_until = max((earlier.end_us for earlier in ordered[:number]), default=gap.start_us)
        separate.append(replace(gap, start_us=max(gap.start_us, covered_until)))
    return [gap for gap in separate if gap.end_us > gap.start_us]


causes = st.sampled_from([GapCause.SILENT, GapCause.REFUSED, GapCause.DISK_SLOW])
edges = st.one_of(times, st.integers(0, 60).map(lambda second: second * 1_000_000))
lengths = st.one_of(st.integers(0, 300_000), st.integers(0, 20_000_000))


@settings(max_examples=300, deadline=None)
@given(
    st.lists(st.tuples(edges, lengths), max_size=12),
    st.lists(st.tuples(edges, lengths, causes), max_size=12),
)
def test_coverage_equals_a_full_comparison(
    footage: list[tuple[int, int]], typed: list[tuple[int, int, GapCause]]
) -> None:
    spans = [Span(start_us=start, end_us=start + length) for start, length in footage]
    gaps = [Gap(start_us=start, end_us=start + length, cause=c) for start, length, c in typed]
    simple = [part for gap in without_overlap(gaps) for part in rest_of(gap, merge_spans(spans))]
    assert build_coverage(spans, gaps, 0, 90_000_000) == build_coverage(
        spans, simple, 0, 90_000_000
    )
