"""Which gaps are asked of a camera's card, and when their windows are analysed."""

from dataclasses import replace

import pytest
from tests.fakes.late_footage import at, store_late, store_live
from tests.fakes.pieces import GATE

from kilocam.analysis.scheduling.options import SchedulerOptions
from kilocam.analysis.scheduling.scheduler import Scheduler
from kilocam.cameras.exchange.assignment_file import AssignedCamera
from kilocam.cameras.exchange.card_ledgers import (
    delete_other_ledgers,
    ledger_file,
    load_ledger,
    save_ledger,
)
from kilocam.cameras.onvif.card.missing_footage import note_gaps
from kilocam.cameras.onvif.service.card_filling import late_windows
from kilocam.cameras.types.card_fills import CardLedger, FillState
from kilocam.core import GapCause, Span
from kilocam.core.bus import StreamPosition
from kilocam.core.data_dir import DataDir
from kilocam.core.types.camera_options import CameraOptions
from kilocam.recording.log import Archive

DAY_US = 86_400_000_000


def noted(path, ledger, first=-10_000_000, last=200):
    note_gaps(Archive([path]), GATE, ledger, Span(start_us=at(first), end_us=at(last)))
    return [(fill.start_us, fill.end_us, fill.state) for fill in ledger.fills]


@pytest.mark.parametrize(
    ("cause", "since", "is_filled"),
    [
        (GapCause.TIMED_OUT, 150, True),
        (GapCause.RECORDER_DIED, 0, True),
        (GapCause.RECORDER_STOPPED, 50, False),  # the camera may have been paused until 50
        (GapCause.REMOVED, 0, False),
        (GapCause.EXPIRED, 0, False),
        (GapCause.AWAY, 0, False),
        (GapCause.UNKNOWN, 0, False),
    ],
)
def test_only_time_that_was_to_be_recorded_is_filled(tmp_path, cause, since, is_filled):
    store_live(tmp_path, range(20), range(100, 120), cause=cause)
    wanted = [(at(20), at(100), FillState.WAITING)] * is_filled
    assert noted(tmp_path, CardLedger(since_us=at(since))) == wanted


def test_gap_is_open_until_footage_follows_and_is_noted_once(tmp_path):
    store_live(tmp_path, range(20), range(100, 120))
    ledger = CardLedger(since_us=0)
    assert noted(tmp_path, ledger, last=60) == [(at(20), at(60), FillState.OPEN)]
    for _ in range(2):
        assert noted(tmp_path, ledger) == [(at(20), at(100), FillState.WAITING)]


def test_restart_gap_with_a_pause_is_left_out_to_its_end(tmp_path):
    store_live(tmp_path, range(20), range(100, 120), cause=GapCause.RECORDER_DIED)
    ledger = CardLedger(since_us=at(50))
    assert noted(tmp_path, ledger, last=60) == noted(tmp_path, ledger) == []


def test_time_beyond_the_retention_is_left_out(tmp_path):
    store_live(tmp_path, range(20), range(100, 120))
    ledger = CardLedger(since_us=0, has_footage=True)
    assert noted(tmp_path, ledger, first=70) == [(at(70), at(100), FillState.WAITING)]


@pytest.mark.parametrize("change", [None, {"paused": True}, {"options": CameraOptions()}])
def test_ledger_ends_when_its_camera_is_removed_or_paused(tmp_path, change):
    data, options = DataDir(tmp_path), CameraOptions(onvif_url="http://127.0.0.1/")
    camera = AssignedCamera(
        tenant=GATE.tenant, camera=GATE.camera, url="", keep_us=1, options=options
    )
    file = ledger_file(data, GATE)
    save_ledger(file, CardLedger(since_us=5))
    delete_other_ledgers(data, [camera])
    assert load_ledger(file) == CardLedger(since_us=5)
    delete_other_ledgers(data, [replace(camera, **change)] if change else [])
    assert load_ledger(file) is None


def test_damaged_ledger_is_begun_again(tmp_path, caplog):
    (file := tmp_path / "gate.json").write_text("{")
    assert load_ledger(file) is None
    assert "damaged" in caplog.text


def test_windows_of_a_day_old_gap_are_analysed_after_the_live_one(tmp_path):
    now_us = at(0) + DAY_US
    store_live(tmp_path, range(25), range(60, 70))
    store_late(tmp_path, range(20, 60), now_us)
    refs = late_windows(Archive([tmp_path]), GATE, at(25), at(60))
    assert [ref.start_us for ref in refs] == [at(30), at(40), at(50)]
    live = replace(refs[0], epoch=1, session=1, start_us=now_us, gop_us=now_us)
    scheduler, analysed = Scheduler(SchedulerOptions(workers=1)), []
    for number, ref in enumerate((live, *refs)):
        scheduler.offer(ref, StreamPosition(1, number), now_us)
    while job := scheduler.take(now_us):
        analysed.append(job.pending.start_us)
        scheduler.complete(job, cost_us=1000, changed=True, found=False)
    assert analysed == [now_us, at(30), at(40), at(50)]
