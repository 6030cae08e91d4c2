"""A timeline asks the recorder about its open files, however many there are."""

from pathlib import Path

from tests.fakes.pieces import GATE, START_US, YARD, session, stretch
from tests.integration.recording.log.conftest import OpenLog

from kilocam.core import CameraKey
from kilocam.core.units import DAY_US, SECOND_US
from kilocam.recording.log import Archive
from kilocam.recording.log.sealed_file import ActiveFileScan


def test_timeline_scans_no_open_file(tmp_path: Path, open_log: OpenLog, monkeypatch) -> None:
    writer, keys = open_log(), (GATE, YARD, CameraKey("default", "dock"))
    for days, key in enumerate(keys, 1):
        writer.set_keep(key, days * DAY_US)
        writer.open_session(session(key, 1, writer.epoch))
        for made in (*stretch(key), *stretch(key, start_us=START_US + 60 * SECOND_US)):
            writer.append(made)
    assert writer.flush()
    ranges = [(START_US + n * SECOND_US, START_US + (n + 30) * SECOND_US) for n in (-20, 20, 50)]
    scanned = [Archive([tmp_path / "log"]).coverage(GATE, *each) for each in ranges]

    monkeypatch.delattr(ActiveFileScan, "refresh")
    archive = Archive([tmp_path / "log"], writer)
    assert [archive.coverage(GATE, *each) for each in ranges] == scanned
