"""Files are thinned one by one. Together they keep each event from the key frame before it."""

from itertools import accumulate, pairwise

from hypothesis import given, settings
from hypothesis import strategies as st

from kilocam.core import Span
from kilocam.core.types.retention_rule import FootageParts, RetentionRule, longest_rule
from kilocam.recording.log import EventTimes, IndexEntry
from kilocam.recording.log.maintain.event_pieces import PieceUse, choose_event_pieces

PIECE_US = 500_000
AGES = st.integers(0, 6)
RULES = st.builds(RetentionRule, keep_us=AGES, events_us=AGES, key_frames_us=AGES)


@given(
    gops=st.lists(st.integers(1, 119), min_size=1, max_size=6),
    key_delay_us=st.integers(0, PIECE_US - 1),
    cuts=st.sets(st.integers(1, 300), max_size=8),
    start_us=st.integers(0, 150_000_000),
    length_us=st.integers(0, 20_000_000),
)
@settings(max_examples=150, deadline=None)
def test_event_is_decodable_wherever_files_end(gops, key_delay_us, cuts, start_us, length_us):
    keys, count = {0, *accumulate(gops[:-1])}, sum(gops)
    pieces = [
        IndexEntry(0, n, (n + 1) * PIECE_US, PIECE_US, 0, 1, 0, 0, 1)._replace(
            key_us=(n + 1) * PIECE_US + key_delay_us if n in keys else 0
        )
        for n in range(count)
    ]
    event = Span(start_us=start_us, end_us=start_us + length_us)
    rule = RetentionRule(keep_us=1, before_us=0, after_us=0)
    edges = sorted({0, count, *(cut for cut in cuts if cut < count)})
    uses = [
        use
        for low, high in pairwise(edges)
        for use in choose_event_pieces(pieces[low:high], EventTimes(events=[event]), rule)
    ]

    shown = [n for n, p in enumerate(pieces) if p.wall_us <= event.end_us and p.end_us > start_us]
    if shown:
        first = max((n for n in keys if pieces[n].key_us <= start_us), default=0)
        assert uses[first] is not PieceUse.NOTHING
        assert all(use is PieceUse.WHOLE for use in uses[first + 1 : shown[-1] + 1])
        assert all(use is PieceUse.NOTHING for use in uses[shown[-1] + 2 :] if len(edges) == 2)


def test_event_keeps_a_key_frame_that_is_minutes_earlier_in_another_file():
    """Key frames are 240 s apart, and the file ends 120 s after the last one."""
    pieces = [
        IndexEntry(0, n, n * PIECE_US, PIECE_US, 0 if n % 480 else n * PIECE_US + 1, 1, 0, 0, 1)
        for n in range(1080)
    ]
    times = EventTimes(events=[Span(start_us=700_000_000, end_us=710_000_000)])
    uses = choose_event_pieces(pieces, times, RetentionRule(keep_us=1, before_us=0, after_us=0))
    assert uses == [PieceUse.NOTHING] * 960 + [PieceUse.FROM_KEY] + [PieceUse.WHOLE] * 119


@given(st.lists(RULES, min_size=1, max_size=3), AGES)
@settings(max_examples=100, deadline=None)
def test_longest_rule_keeps_what_each_rule_keeps(rules, age_us):
    kept = longest_rule(rules).parts_at(age_us)
    assert all(rule.parts_at(age_us) in kept for rule in rules)


@given(RULES)
@settings(max_examples=100, deadline=None)
def test_footage_changes_at_most_three_times(rule):
    stored, ages = FootageParts.ALL, []
    while stored:
        ages.append(rule.next_change_us(stored))
        assert rule.remaining(stored, ages[-1]) == stored
        stored = rule.remaining(stored, ages[-1] + 1)
    assert len(ages) <= 3
    assert ages[-1] == rule.longest_us
