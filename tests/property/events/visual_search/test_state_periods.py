"""Spans of states become events that do not overlap, with one change for each real one."""

from itertools import pairwise

from hypothesis import given
from hypothesis import strategies as st

from kilocam.core import CameraKey, Span
from kilocam.core.spans import uncovered_parts
from kilocam.core.units import HOUR_US, MINUTE_US
from kilocam.events.visual_search.states.periods import (
    MAX_PERIOD_US,
    MAX_UNKNOWN_US,
    StateSpan,
    follow_periods,
    is_state_change,
    is_state_history,
)

KEY = CameraKey("default", "yard")
STEP = st.tuples(
    st.sampled_from(["open", "closed"]),
    st.sampled_from([0, MINUTE_US, 3 * MINUTE_US]),
    st.sampled_from([MINUTE_US, 15 * HOUR_US]),
)
RANGE = st.tuples(st.integers(0, 30), st.integers(0, 30)).map(sorted)


@given(st.lists(STEP, min_size=1, max_size=12), st.booleans())
def test_periods_keep_each_change_once_and_cover_no_long_pause(steps, is_history):
    spans, end_us = [], 1_700_000_000_000_000
    for state, pause_us, length_us in steps:
        start_us, end_us = end_us + pause_us, end_us + pause_us + length_us
        spans.append(StateSpan(state=state, start_us=start_us, end_us=end_us, score=1))
    periods = follow_periods(KEY, "gate", None, spans, is_history=is_history)

    changes = [new.state for old, new in pairwise(spans) if old.state != new.state]
    assert [each.state for each in periods if is_state_change(each.id)] == changes
    assert {is_state_history(each.id) for each in periods} == {is_history}
    assert all(old.end_us < new.start_us for old, new in pairwise(periods))
    assert all(each.end_us - each.start_us < MAX_PERIOD_US + 16 * HOUR_US for each in periods)
    ends = {
        old.end_us for old, new in pairwise(spans) if new.start_us - old.end_us > MAX_UNKNOWN_US
    }
    assert ends <= {each.end_us for each in periods}
    assert follow_periods(KEY, "gate", periods[-1], spans, is_history=is_history) == periods[-1:]


@given(RANGE, st.lists(RANGE, max_size=5))
def test_uncovered_parts_are_the_difference(whole, others):
    first, *rest = (Span(start_us=start, end_us=end) for start, end in (whole, *others))
    left = [at for e in uncovered_parts(first, rest) for at in range(e.start_us, e.end_us)]
    assert left == [at for at in range(*whole) if not any(a <= at < b for a, b in others)]
