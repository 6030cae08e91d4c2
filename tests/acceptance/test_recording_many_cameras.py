"""Stored is what was sent, by the ledger, packet for packet: flapping, quirky and heavy cameras."""

from pathlib import Path

import pytest
from bench.thousand_cameras import fleet, prove

from kilocam.cameras.simulate import FaultInterval
from kilocam.media.codecs import PatternSpec

CACHE = Path("build/bench-cache")


def test_thirty_cameras_are_stored_packet_for_packet(tmp_path: Path) -> None:
    # In five seconds each camera repeats its film. Three of them reconnect.
    cameras = fleet(30, 3, 0, PatternSpec(seconds=4), FaultInterval(low_s=1, high_s=3))
    result = prove(cameras, 5, tmp_path, None)
    assert result.differences == []
    assert result.connections >= 33
    assert result.packets > 30 * 15 * 5


@pytest.mark.full(alone=True)
@pytest.mark.timeout(1200)
def test_a_thousand_cameras_are_stored_packet_for_packet(tmp_path: Path) -> None:
    result = prove(fleet(1000, 20, 2), 120, tmp_path, CACHE)
    assert result.differences == []
    assert result.packets > 1000 * 15 * 120
