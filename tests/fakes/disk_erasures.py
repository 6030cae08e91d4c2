"""Marked footage of two cameras, and erasures of one of them."""

from pathlib import Path

from testlib.marked_footage import MarkedFootage
from tests.fakes.pieces import GATE, START_US, YARD

from kilocam.media.rtsp.frame_cutter import RtpFrameCutter
from kilocam.recording.log import FileOk, log_files, verify_files
from kilocam.recording.log.erase.disk_eraser import DiskEraser
from kilocam.recording.types.erasures import Erasure
from kilocam.recording.types.sub_streams import sub_stream_key

FOOTAGE = MarkedFootage(keys=(GATE, sub_stream_key(GATE), YARD), start_us=START_US)


def erasure(start_s: float, end_s: float, zero_us: int = START_US) -> Erasure:
    start_us, end_us = (zero_us + round(each * 1e6) for each in (start_s, end_s))
    return Erasure(id=str(start_s), **GATE._asdict(), start_us=start_us, end_us=end_us)


ERASURE = erasure(2.5, 6.1)
"""Its last GOP continues in the third file."""


def work_off(eraser, *erasures: Erasure, confirmed=()):
    """The first pass that changes nothing."""
    for _ in range(50):
        if not (found := eraser.run_once(erasures, confirmed)).has_rewritten:
            return found
    raise AssertionError("the erasure does not end")


def erase(log: Path, *erasures: Erasure, **options) -> None:
    """Erase as a new process."""
    found = work_off(DiskEraser([log], RtpFrameCutter(), **options), *erasures)
    assert found.done == set(erasures), found
    assert not [each for each in verify_files(log_files([log])) if not isinstance(each, FileOk)]
