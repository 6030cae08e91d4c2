from hypothesis import given, settings
from hypothesis import strategies as st

from kilocam.analysis.scheduling.checkpoint import CheckpointTracker
from kilocam.core.bus import StreamPosition


def _at(sequence: int) -> StreamPosition:
    return StreamPosition(1, sequence)


def test_no_checkpoint_before_a_window_is_settled() -> None:
    checkpoint = CheckpointTracker(None)
    checkpoint.record_read(_at(7))
    assert checkpoint.unsaved_position() is None


def test_checkpoint_stops_before_the_first_open_window() -> None:
    checkpoint = CheckpointTracker(_at(5))
    for sequence in (7, 9, 12):
        checkpoint.record_read(_at(sequence))
    checkpoint.record_settled(_at(9))
    assert checkpoint.unsaved_position() == _at(6)

    checkpoint.record_settled(_at(7))
    assert checkpoint.unsaved_position() == _at(11)

    checkpoint.record_settled(_at(12))
    assert checkpoint.unsaved_position() == _at(12)
    checkpoint.mark_saved(_at(12))
    assert checkpoint.unsaved_position() is None


def test_position_is_settled_with_its_last_window() -> None:
    checkpoint = CheckpointTracker(_at(5))
    checkpoint.record_read(_at(7), 3)
    checkpoint.record_read(_at(9), 0)
    for _ in range(2):
        checkpoint.record_settled(_at(7))
        assert checkpoint.unsaved_position() == _at(6)
    checkpoint.record_settled(_at(7))
    assert checkpoint.unsaved_position() == _at(9)


def test_backlog_holds_the_checkpoint() -> None:
    checkpoint = CheckpointTracker(_at(5))
    checkpoint.split(_at(20))
    checkpoint.record_read(_at(23))
    checkpoint.record_settled(_at(23))
    assert checkpoint.unsaved_position() is None
    checkpoint.record_read(_at(7))
    checkpoint.record_read(_at(18))
    checkpoint.record_settled(_at(18))
    assert checkpoint.unsaved_position() == _at(6)
    checkpoint.record_settled(_at(7))
    assert checkpoint.unsaved_position() == _at(18)  # more may lie behind

    checkpoint.record_read(_at(20))
    checkpoint.finish_backlog()
    assert checkpoint.unsaved_position() == _at(18)
    checkpoint.record_read(_at(25))
    checkpoint.record_settled(_at(20))
    assert checkpoint.unsaved_position() == _at(23)
    checkpoint.record_settled(_at(25))
    assert checkpoint.unsaved_position() == _at(25)


def test_checkpoint_jumps_to_live_windows_after_the_backlog() -> None:
    checkpoint = CheckpointTracker(None)
    checkpoint.split(_at(20))
    assert checkpoint.unsaved_position() is None
    checkpoint.finish_backlog()
    assert checkpoint.unsaved_position() == _at(20)


@settings(max_examples=60, deadline=None)
@given(st.lists(st.integers(1, 5), min_size=1, max_size=30))
def test_checkpoint_never_passes_an_open_window(steps: list[int]) -> None:
    checkpoint = CheckpointTracker(None)
    positions = [sum(steps[: i + 1]) for i in range(len(steps))]
    opened: set[int] = set()
    waiting = positions[::-1]
    while waiting or opened:
        if waiting and (not opened or len(waiting) % 2):
            position = waiting.pop()
            checkpoint.record_read(_at(position))
            opened.add(position)
        else:
            position = min(opened, key=lambda each: each * 7919 % 31)
            opened.discard(position)
            checkpoint.record_settled(_at(position))
        news = checkpoint.unsaved_position()
        assert news is None or all(news.sequence < each for each in opened)
    assert checkpoint.unsaved_position() == _at(positions[-1])
