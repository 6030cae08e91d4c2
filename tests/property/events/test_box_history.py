"""The history of a state box accounts for each moment once."""

from itertools import pairwise

from hypothesis import given
from hypothesis import strategies as st

from kilocam.events.state_boxes.history import BoxPeriod, fill_periods

TIMES = st.integers(0, 30)


@given(st.lists(st.builds(BoxPeriod, st.sampled_from("ab"), TIMES, TIMES)), TIMES, TIMES)
def test_each_moment_has_the_state_of_an_event_or_is_unknown(known, from_us, to_us):
    filled = fill_periods(known, from_us, to_us)
    moments = [(at, each.state) for each in filled for at in range(each.start_us, each.end_us)]
    assert [at for at, _ in moments] == list(range(from_us, to_us))
    for at, state in moments:
        assert state in ({e.state for e in known if e.start_us <= at < e.end_us} or {"unknown"})
    assert all(one.state != following.state for one, following in pairwise(filled))
