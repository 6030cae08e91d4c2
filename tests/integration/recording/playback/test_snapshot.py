import pytest
from testlib.footage import GATE
from testlib.frame_numbers import read_frame_number
from tests.fakes.playable_log import PlayableLog, at

from kilocam.core import GapCause
from kilocam.recording.playback import NoFootage, snapshot


@pytest.mark.parametrize("seconds", [0.03, 0.5, 1.999, 2.03, 7.77, 10.03, 16.2, 25.5, 33.333, 39.9])
def test_a_snapshot_is_the_picture_shown_at_that_moment(
    troubled: PlayableLog, seconds: float
) -> None:
    taken = snapshot(troubled.library, GATE, at(seconds))
    shown = troubled.truth.shown_at(at(seconds))

    assert read_frame_number(taken.picture.rgb()) == shown.number
    assert taken.taken_us == shown.wall_us


def test_snapshot_after_a_lost_packet_is_the_last_intact_picture(
    troubled: PlayableLog,
) -> None:
    taken = snapshot(troubled.library, GATE, at(5.99))
    assert taken.taken_us < at(5.6)


def test_snapshot_after_a_damaged_key_frame_is_from_the_gop_before(
    troubled: PlayableLog,
) -> None:
    taken = snapshot(troubled.library, GATE, at(9.5))
    last = max(s.wall_us for s in troubled.truth.shots if s.wall_us < at(8.02))
    assert taken.taken_us == last
    assert read_frame_number(taken.picture.rgb()) == troubled.truth.shown_at(last).number


def test_snapshot_in_a_gap_names_its_cause(troubled: PlayableLog) -> None:
    with pytest.raises(NoFootage, match="timed_out") as error:
        snapshot(troubled.library, GATE, at(13.5))
    assert error.value.gap.cause is GapCause.TIMED_OUT
    with pytest.raises(NoFootage, match="gate") as error:
        snapshot(troubled.library, GATE, at(5000))
    assert error.value.gap.cause is GapCause.UNKNOWN
