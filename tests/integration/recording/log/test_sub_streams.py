"""Sub streams in the log: how long they stay, and that they are no cameras."""

from pathlib import Path

import pytest
from testlib.clock import FakeClock
from tests.fakes.pieces import GATE, START_US, YARD, session, stretch
from tests.integration.recording.log.conftest import OpenLog

from kilocam.core import CameraKey
from kilocam.core.types.retention_rule import FootageParts, RetentionRule
from kilocam.recording.footage_server.errors import RequestRefusedError
from kilocam.recording.footage_server.protocol import key_of
from kilocam.recording.log import (
    Archive,
    LogWriter,
    RetentionPolicy,
    list_names,
    log_files,
    verify_files,
)
from kilocam.recording.log.disk import Disk
from kilocam.recording.log.log_writer import MAX_RETENTION_CLASSES
from kilocam.recording.log.maintain.retention import Retention
from kilocam.recording.log.maintain.retention_policy import plan_rewrite
from kilocam.recording.log.options import LogOptions
from kilocam.recording.types.sub_streams import ANALYSIS_KEEP_US, sub_stream_key

S = 1_000_000
HOUR, DAY = 3600 * S, 86_400 * S
STREAMS = GATE, sub_stream_key(GATE), YARD, sub_stream_key(YARD)


def record(writer: LogWriter, *keys: CameraKey) -> None:
    for key in keys:
        writer.open_session(session(key, epoch=writer.epoch))
        for piece in stretch(key, pieces=4):
            writer.append(piece)
    writer.close()


@pytest.fixture
def log(tmp_path: Path, open_log: OpenLog) -> Path:
    """Both streams of `gate` are recorded; the sub stream of `yard` is only analysed."""
    writer = open_log()
    writer.set_sub_stream(GATE, is_recorded=True)
    record(writer, *STREAMS)
    return tmp_path / "log"


@pytest.mark.parametrize("keeps", [{GATE: 7 * DAY, YARD: 7 * DAY}, {}], ids=["present", "removed"])
def test_sub_stream_stays_for_analysis_or_like_its_camera(log: Path, keeps: dict) -> None:
    clock = FakeClock(START_US)
    retention = Retention([log], LogOptions(reserve=0), Disk(), clock)
    retention.set_retentions(keeps)

    def stored_after(duration_us: int) -> list[bool]:
        retention.run_once()
        clock.advance(duration_us)
        retention.run_once()
        return [bool(Archive([log]).marks(key, START_US, START_US + HOUR)) for key in STREAMS]

    assert stored_after(HOUR) == [True, True, True, True]
    assert stored_after(HOUR) == [True, True, True, False]
    assert stored_after(6 * DAY) == [True, True, True, False]
    assert stored_after(DAY) == [False] * 4
    retention.release()


def test_no_thinned_footage_stays_of_a_sub_stream(log: Path) -> None:
    name = next(each for each in list_names(log) if not each.is_for_analysis)
    policy = RetentionPolicy({GATE: RetentionRule(keep_us=DAY, key_frames_us=30 * DAY)})
    contents = dict.fromkeys(STREAMS[:2], FootageParts.ALL)
    plan = plan_rewrite(name, contents, policy, name.last_us + 2 * DAY)
    assert plan.contents == {GATE: FootageParts.KEY_FRAMES}


def test_files_for_analysis_hold_no_other_footage(tmp_path: Path, open_log: OpenLog) -> None:
    writer = open_log()
    keys = [CameraKey("default", f"cam{n}") for n in range(MAX_RETENTION_CLASSES + 2)]
    writer.set_keeps({key: ANALYSIS_KEEP_US - n * 60 * S for n, key in enumerate(keys)})
    record(writer, *keys, sub_stream_key(keys[0]))
    (name,) = [each for each in list_names(tmp_path / "log") if each.is_for_analysis]
    (tmp_path / "log" / str(name)).unlink()
    archive = Archive([tmp_path / "log"])
    assert all(archive.marks(key, START_US, START_US + HOUR) for key in keys)
    assert not archive.marks(sub_stream_key(keys[0]), START_US, START_US + HOUR)


def test_sub_streams_are_not_listed_but_verified_with_their_camera(log: Path) -> None:
    assert Archive([log]).keys() == [GATE, YARD]
    assert sum(each.wanted for each in verify_files(log_files([log]), YARD)) == 8


def test_footage_server_accepts_the_name_of_a_sub_stream_only() -> None:
    assert key_of({"tenant": "default", "camera": "gate.sub"}) == sub_stream_key(GATE)
    for camera in ("gate.other", "gate.sub.sub", ".sub"):
        with pytest.raises(RequestRefusedError):
            key_of({"tenant": "default", "camera": camera})
