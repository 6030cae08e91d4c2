from itertools import pairwise
from pathlib import Path

import pytest
from testlib.footage import SOUND_CLOCK, FootageSpec
from tests.fakes.playable_log import at, store_playable_log

from kilocam.recording.playback.footage_source import MAX_JITTER_US


@pytest.mark.parametrize("ppm", [900, -900])
def test_audio_offset_never_jumps_with_a_drifting_clock(tmp_path: Path, ppm: int) -> None:
    # The offset is measured again at 100 and 400 s, when the clocks are 0.1 and 0.4 s apart.
    stored = store_playable_log(
        tmp_path, FootageSpec(seconds=420, sound=True, sound_ppm=ppm, reports=False)
    )
    session = stored.truth.sessions[0]
    found = []
    for second in range(5, 420):
        sync = stored.library.sync.offset_at(session, at(second), at(second) + MAX_JITTER_US)
        assert sync is not None
        found.append(sync.audio_ticks(0) / SOUND_CLOCK)

    assert max(abs(b - a) for a, b in pairwise(found)) < 0.003
    assert abs(found[-1] - found[0]) > 0.1


def test_audio_offset_stays_when_a_period_ends_before_the_first_sender_report(tmp_path):
    stored = store_playable_log(tmp_path, FootageSpec(start_us=at(99.6), sound=True))
    offsets = {
        stored.library.sync.offset_at(stored.truth.sessions[0], at(second), at(119))
        for second in (99.8, 100, 110)
    }
    assert len(offsets) == 1
    assert None not in offsets
