"""A recorder does not explain the time in which another one had a camera."""

from pathlib import Path

from tests.fakes.pieces import GATE, START_US, stretch
from tests.integration.recording.log.test_log_writer import S, record

from kilocam.core import GapCause
from kilocam.recording.log import Archive


def test_camera_of_another_recorder_gets_no_restart_gap(tmp_path: Path, open_log) -> None:
    writer = open_log()
    record(writer, stretch(pieces=4))
    writer.close()
    writer = open_log()
    writer.skip_restart_gaps([GATE])
    record(writer, stretch(start_us=START_US + 10 * S, pieces=4, session=2), number=2)
    writer.flush()
    gaps = Archive([tmp_path / "log"]).gaps(GATE, START_US, START_US + 12 * S)
    assert [gap.cause for gap in gaps] == [GapCause.UNKNOWN]
