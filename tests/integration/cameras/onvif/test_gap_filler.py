"""Gaps in a real log are filled from the card of a simulated camera."""

import asyncio
import io
from dataclasses import replace
from itertools import pairwise
from pathlib import Path

import av
import pytest
from testlib.card_camera import (
    GATE,
    KEEP_US,
    LOGIN,
    PATTERN,
    S,
    card_camera,
    payloads_of,
    running_camera,
)
from tests.fakes.footage_keys import record_cipher
from tests.fakes.onvif_schema import check_answers

from kilocam.cameras.onvif.card import transfer
from kilocam.cameras.onvif.card.gap_filler import RETRY_US
from kilocam.cameras.simulate.onvif.recording_services import add_cards, card_of
from kilocam.cameras.types.card_fills import CardLedger, FillState
from kilocam.core import GapCause, now_us
from kilocam.core.types.retention_rule import RetentionRule
from kilocam.media.rtsp.frame_cutter import RtpFrameCutter
from kilocam.recording.log import (
    Archive,
    FileOk,
    RetentionPolicy,
    late_writer,
    list_names,
    log_files,
    read_contents,
    rewrite_file,
    verify_files,
)
from kilocam.recording.log.maintain.footage_transfer import import_footage
from kilocam.recording.log.maintain.retention_policy import plan_rewrite
from kilocam.recording.playback import FootageCache, FootageRange, export
from kilocam.recording.playback.segment_muxer import init_name, make_init
from kilocam.recording.types.late_footage import LATE_EPOCH

pytestmark = pytest.mark.anyio

OTHER_STREAM = replace(PATTERN, width=128, height=80, sound=False)


def late_files(path: Path) -> list[Path]:
    return [path / str(name) for name in list_names(path) if name.recorder == "card"]


def exported_times_s(camera, from_s: float, to_s: float, file: Path) -> list[float]:
    wanted = FootageRange(key=GATE, from_us=camera.at(from_s), to_us=camera.at(to_s))
    assert export(FootageCache(camera.archive), wanted, file).damaged == 0
    with av.open(file) as opened:
        return [picture.time for picture in opened.decode(video=0)]


def played_pictures(camera, from_s: float, to_s: float) -> int:
    """The pictures that a decoder gets from the segments of HLS."""
    library, count = FootageCache(camera.archive), 0
    for segment in library.segmenter.plan(
        GATE, camera.at(from_s), camera.at(to_s), now_us()
    ).segments:
        data = make_init(init_name(segment)) + library.segments.make(GATE, segment.name)
        with av.open(io.BytesIO(data)) as opened:
            count += sum(1 for _ in opened.decode(video=0))
    return count


@pytest.mark.parametrize(
    ("options", "cut_s", "back"),
    [
        ({}, 14.9, {"from_s": 40}),
        ({"clock_offset_s": -437.3, "drift_ppm": 900}, 15.5, {"from_s": 40, "delay_us": 80_000}),
        ({"spec": replace(PATTERN, b_frames=2)}, 15.1, {"from_s": 38.7}),
        ({}, 13.0, {"from_s": 19.2, "resumes": True, "after": GapCause.STALLED}),
    ],
    ids=["reconnect", "wrong-clock", "b-frames-without-key-frame", "stall"],
)
async def test_gap_is_filled_packet_for_packet(tmp_path, options, cut_s, back):
    async with card_camera(tmp_path / "log", **options) as camera:
        camera.record(10, cut_s, lost_packets=1)
        camera.record(to_s=46, **back)
        [fill] = await camera.fill()
        assert (fill.state, fill.is_by_clock, fill.problem) == (FillState.FILLED, False, "")
        assert camera.gaps_s() == []
        for track in (0, 1):
            assert camera.stored(track) == camera.produced(10, 46, track)
        times = exported_times_s(camera, 10.05, 47, tmp_path / "all.mp4")
        assert len(times) == 360
        assert all(0.05 < later - earlier < 0.19 for earlier, later in pairwise(times))
        assert played_pictures(camera, 10.05, 47) == 360
        assert all(isinstance(each, FileOk) for each in verify_files(log_files([camera.path])))
        check_answers(camera.device)


async def test_key_frame_that_was_cut_off_comes_from_the_card(tmp_path):
    async with card_camera(tmp_path, spec=replace(PATTERN, sound=False)) as camera:
        camera.record(10, 14.1, lost_packets=1)
        camera.record(20, 24)
        await camera.fill()
        assert camera.stored() == camera.produced(10, 24)


async def test_late_footage_is_thinned_to_key_frames(tmp_path):
    async with card_camera(tmp_path) as camera:
        camera.record(10, 15)
        camera.record(24, 30)
        await camera.fill()
    policy = RetentionPolicy({GATE: RetentionRule(keep_us=S, key_frames_us=KEEP_US)})
    for name, file in zip(list_names(tmp_path), log_files([tmp_path]), strict=True):
        rewrite_file(
            file, plan_rewrite(name, read_contents(file), policy, now_us()), RtpFrameCutter()
        )
    assert camera.gaps_s() == []
    assert camera.stored() == [
        each for s in range(10, 30, 2) for each in camera.produced(s, s + 0.1)
    ]


async def test_late_footage_is_encrypted_and_travels_to_another_log(tmp_path):
    cipher = record_cipher(tmp_path / "keys")
    async with card_camera(tmp_path / "log", cipher=cipher) as camera:
        camera.record(10, 15)
        camera.record(19.2, 24)
        await camera.fill()
        [file] = late_files(camera.path)
        assert max(camera.produced(16, 18), key=len) not in file.read_bytes()
        upload = tmp_path / "upload"
        upload.write_bytes(b"".join(camera.archive.records(GATE, camera.at(10), camera.at(24))))
        import_footage(upload, tmp_path, lambda key: key, 60, camera.at(24))
        copied = Archive([tmp_path]).pieces(GATE, camera.at(10), camera.at(24))
        assert payloads_of(copied) == camera.produced(10, 24)


async def test_transfer_continues_after_it_broke_off_and_after_each_turn(tmp_path, monkeypatch):
    monkeypatch.setattr(transfer, "MAX_TURN_US", 11 * S)
    monkeypatch.setattr(late_writer, "MAX_FILE_US", 8 * S)
    async with card_camera(tmp_path) as camera:
        camera.record(10, 15)
        camera.record(50, 54)
        await camera.filler.find_gaps(KEEP_US)
        await camera.filler.fill_next(KEEP_US)
        assert camera.gaps_s() == [(26, 50)]
        monkeypatch.setattr(transfer, "MAX_TURN_US", 100 * S)
        camera.card.break_after = 150
        camera.filler.ledger = CardLedger(since_us=0)  # as after a kill before it was saved
        [fill] = await camera.fill()
        assert (fill.state, camera.card.break_after) == (FillState.FILLED, 0)
        assert len(late_files(tmp_path)) >= 4
        for track in (0, 1):
            assert camera.stored(track) == camera.produced(10, 54, track)


async def test_what_the_card_lacks_stays_a_gap_and_is_not_asked_for_again(tmp_path):
    async with card_camera(tmp_path) as camera:
        camera.card.missing = [(camera.at(19), camera.at(29))]
        camera.record(10, 15)
        camera.record(36, 40)
        [fill] = await camera.fill()
        assert (fill.state, camera.gaps_s()) == (FillState.PARTLY, [(20, 30)])
        assert "no recording" in fill.problem
        assert camera.stored() == camera.produced(10, 20) + camera.produced(30, 40)
        asked = len(camera.card.played)
        camera.clock.advance(2 * RETRY_US[-1])
        await camera.fill()
        assert len(camera.card.played) == asked


async def test_empty_card_is_asked_four_times(tmp_path, caplog):
    async with card_camera(tmp_path) as camera:
        camera.card.missing = [(0, camera.at(1000))]
        camera.record(10, 12)
        camera.record(20, 22)
        for wait_us in RETRY_US:
            [fill] = await camera.fill()
            assert fill.state is FillState.WAITING
            camera.clock.advance(wait_us)
        await camera.fill()
        assert (fill.state, camera.filler.shared.counts["failed"]) == (FillState.FAILED, 1)
        assert late_files(tmp_path) == []
        assert ["no recording" in line for line in caplog.messages] == [True, True]


async def test_overwritten_footage_is_not_requested(tmp_path):
    async with card_camera(tmp_path) as camera:
        camera.card.first_us = camera.at(100)
        camera.record(10, 12)
        camera.record(20, 22)
        [fill] = await camera.fill()
        assert (fill.state, camera.card.played) == (FillState.FAILED, [])


async def test_gap_waits_for_a_camera_that_is_away(tmp_path):
    async with card_camera(tmp_path) as camera:
        camera.record(10, 12)
        camera.record(20, 22)
        await camera.device.close()
        [fill] = await camera.fill()
        assert (fill.state, fill.failures) == (FillState.WAITING, 0)
        await camera.device.start()
        del camera.device.services["search"]  # the service Recording is enough
        await camera.fill()
        assert fill.state is FillState.FILLED


async def test_another_stream_is_placed_by_the_corrected_clock(tmp_path):
    async with card_camera(tmp_path, on_card=OTHER_STREAM, clock_offset_s=300) as camera:
        camera.record(10, 15)
        camera.record(30, 34)
        [fill] = await camera.fill()
        assert fill.is_by_clock
        late = camera.archive.sessions(GATE, camera.at(15), camera.at(30))
        [start_us] = [each.started_us for each in late if each.epoch == LATE_EPOCH]
        assert camera.at(15) <= start_us < camera.at(17)
        stored, live = camera.stored(), (camera.produced(10, 15), camera.produced(30, 34))
        assert (stored[: len(live[0])], stored[-len(live[1]) :]) == live


async def test_recording_of_another_camera_is_never_used(tmp_path):
    async with card_camera(tmp_path) as camera:
        camera.record(10, 15)
        camera.record(20, 24)
        async with card_of(camera.device, running_camera(OTHER_STREAM), LOGIN) as other:
            add_cards(camera.device, [other, other])
            [fill] = await camera.fill()
            assert "same stream" in fill.problem
            assert late_files(tmp_path) == []
            add_cards(camera.device, [other, camera.card])
            camera.clock.advance(RETRY_US[0])
            await camera.fill()
        assert camera.stored() == camera.produced(10, 24)
        assert camera.filler.ledger.recording == "recording-1"


async def test_camera_without_a_card_is_reported_before_any_gap(tmp_path):
    async with card_camera(tmp_path) as camera:
        assert await camera.filler.has_card()
        del camera.device.services["replay"]
        assert not await camera.filler.has_card()
        assert "profile G" in camera.filler.ledger.problem


async def test_missing_disk_is_reported(tmp_path):
    async with card_camera(tmp_path) as camera:
        camera.record(10, 12)
        camera.record(16, 18)
        (tmp_path / "log-version").unlink()
        [fill] = await camera.fill()
        assert (fill.state, late_files(tmp_path)) == (FillState.WAITING, [])
        assert "disks" in fill.problem


async def test_cancelled_transfer_leaves_no_unfinished_file(tmp_path, monkeypatch):
    async with card_camera(tmp_path) as camera:
        camera.record(10, 15)
        camera.record(60, 64)
        loop, append = asyncio.get_running_loop(), transfer._append

        def append_and_cancel(writer, session, pieces):
            append(writer, session, pieces)
            loop.call_soon_threadsafe(filling.cancel)

        with monkeypatch.context() as patch:
            patch.setattr(transfer, "_BATCH_BYTES", 50_000)
            patch.setattr(transfer, "_append", append_and_cancel)
            await asyncio.wait([filling := asyncio.create_task(camera.fill())])
        assert filling.cancelled()
        assert list((tmp_path / ".late").iterdir()) == []
        await camera.fill()
        assert camera.stored() == camera.produced(10, 64)
