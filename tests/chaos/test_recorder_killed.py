"""Recorders killed and frozen under load: at most a second is lost, and gaps have causes."""

import random
import signal
from pathlib import Path

import pytest
from bench.recorder_chaos import FROZEN_S, LOST_S, SLACK_S, prove

from kilocam.cameras.simulate import CameraGroup
from kilocam.media.codecs import PatternSpec


def test_killed_and_frozen_recorder_leaves_gaps_with_causes(tmp_path: Path) -> None:
    groups = [CameraGroup(count=30, source=PatternSpec(seconds=10, key_interval_s=0.5))]
    strokes = [signal.SIGKILL, signal.SIGSTOP]
    result = prove(groups, strokes, tmp_path, random.Random(1), pause_s=1.0)
    assert result.faults == []
    assert (result.injected, result.cameras) == (2, 30)
    assert result.records > 500


@pytest.mark.full(alone=True)
@pytest.mark.timeout(900)
def test_recorder_is_killed_and_frozen_repeatedly_under_load(tmp_path: Path) -> None:
    groups = [CameraGroup(count=300, source=PatternSpec(seconds=30))]
    strokes = [signal.SIGKILL] * 5 + [signal.SIGSTOP, signal.SIGKILL, signal.SIGSTOP]
    result = prove(groups, strokes, tmp_path, random.Random(2))
    assert result.faults == []
    assert result.worst_lost_s <= LOST_S
    assert result.worst_gap_s <= FROZEN_S
    assert result.worst_difference_s <= SLACK_S
