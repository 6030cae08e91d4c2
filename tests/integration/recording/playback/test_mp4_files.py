import struct
from collections import deque
from functools import partial
from pathlib import Path

import av
import numpy as np
import pytest
from av.video.reformatter import VideoReformatter
from testlib.footage import GATE, FootageSpec, Outage, Truth
from testlib.frame_numbers import read_frame_number
from tests.fakes.media_samples import check_decodes, probe_packets
from tests.fakes.playable_log import PlayableLog, at, store_playable_log

from kilocam.media.bitstream import split_avcc
from kilocam.media.codecs.mp4_boxes import MOVIE_TIMESCALE
from kilocam.recording.log import Archive, list_records, log_files
from kilocam.recording.playback import (
    FootageCache,
    FootageRange,
    NoPicture,
    PlaybackError,
    clip,
    export,
)

SLICES = (1, 5)


def slices_in(file: Path) -> list[bytes]:
    with av.open(str(file), "r") as container:
        stream = container.streams.video[0]
        return [
            nal
            for packet in container.demux(stream)
            if packet.size
            for nal in split_avcc(bytes(packet))
            if nal[0] & 31 in SLICES
        ]


def slices_sent(truth: Truth) -> list[bytes]:
    return [nal for shot in truth.shots for nal in shot.units if nal[0] & 31 in SLICES]


def numbers_in(file: Path, last: int | None = None) -> list[tuple[float, int | None]]:
    """All pictures are decoded, also if only the `last` ones are wanted."""
    convert = partial(VideoReformatter().reformat, format="rgb24", threads=1)
    with av.open(str(file), "r") as container:
        return [
            (
                float((frame.pts or 0) * (frame.time_base or 0)),
                read_frame_number(convert(frame).to_ndarray()),
            )
            for frame in deque(container.decode(video=0), last)
        ]


def export_all(stored: PlayableLog, file: Path) -> None:
    exported = export(stored.library, stored.range(0, 1000), file)
    assert exported.file == file
    assert exported.start_us == stored.truth.shots[0].wall_us


def test_export_has_every_slice_in_order(plain: PlayableLog, tmp_path: Path) -> None:
    export_all(plain, tmp_path / "a.mp4")

    assert slices_in(tmp_path / "a.mp4") == slices_sent(plain.truth)
    check_decodes(tmp_path / "a.mp4")


def test_an_export_shows_each_picture_when_it_was_taken(plain: PlayableLog, tmp_path: Path) -> None:
    export_all(plain, tmp_path / "a.mp4")

    shots = plain.truth.shots
    packets = probe_packets(tmp_path / "a.mp4")
    for packet, shot in zip(packets, shots, strict=True):
        assert abs(packet.pts / 90 - (shot.wall_us - shots[0].wall_us) / 1000) < 1
    assert numbers_in(tmp_path / "a.mp4")[37][1] == plain.truth.shown_at(shots[37].wall_us).number


def test_sound_and_pictures_are_in_sync(plain: PlayableLog, tmp_path: Path) -> None:
    export_all(plain, tmp_path / "a.mp4")

    first_us = plain.truth.shots[0].wall_us
    heard = [(us - first_us) / 1e6 for us, _ in plain.truth.sounds]
    packets = probe_packets(tmp_path / "a.mp4", "a:0")
    skipped = len(heard) - len(packets)
    assert 0 <= skipped <= 2
    for packet, wanted in zip(packets, heard[skipped:], strict=True):
        assert abs(packet.pts / 48_000 - wanted) < 0.02


@pytest.mark.parametrize(("reports", "most_s"), [(True, 0.001), (False, 0.3)])
def test_late_sound_is_synchronised_by_sender_reports(
    tmp_path: Path, reports: bool, most_s: float
) -> None:
    late = FootageSpec(seconds=12, sound=True, sound_late_us=240_000, reports=reports)
    stored = store_playable_log(tmp_path, late)
    export_all(stored, tmp_path / "a.mp4")

    first_us = stored.truth.shots[0].wall_us
    packets = probe_packets(tmp_path / "a.mp4", "a:0")
    heard = [(us - first_us) / 1e6 for us, _ in stored.truth.sounds][-len(packets) :]
    apart = max(abs(p.pts / 48_000 - wanted) for p, wanted in zip(packets, heard, strict=True))
    assert apart < most_s


def test_aac_without_sdp_config_is_played(tmp_path: Path) -> None:
    stored = store_playable_log(tmp_path, FootageSpec(seconds=8, sound=True, sound_adts=True))
    export_all(stored, tmp_path / "a.mp4")
    check_decodes(tmp_path / "a.mp4")
    with av.open(str(tmp_path / "a.mp4")) as container:
        parts = [frame.to_ndarray() for frame in container.decode(audio=0)]
    pcm = np.concatenate(parts, axis=1)
    assert pcm.shape[1] > 7 * 48_000
    assert np.abs(pcm[:, 48_000:]).max() > 0.05


def test_export_keeps_gaps_damaged_pictures_and_new_formats(
    troubled: PlayableLog, tmp_path: Path
) -> None:
    file = tmp_path / "a.mp4"
    exported = export(troubled.library, troubled.range(0, 1000), file)

    shots = [s for s in troubled.truth.shots if s.whole]
    assert exported.damaged >= 1
    assert set(slices_in(file)) >= {n for s in shots for n in s.units if n[0] & 31 in SLICES}
    times = {round(p.pts / 90) for p in probe_packets(file)}
    first_us = troubled.truth.shots[0].wall_us
    assert {round((s.wall_us - first_us) / 1000) for s in shots} <= times
    by_time = {round(at_s * 1000): number for at_s, number in numbers_in(file)}
    last = max(shots, key=lambda s: s.wall_us)
    assert by_time[round((last.wall_us - first_us) / 1000)] == last.number
    assert last.width == 480


def test_an_export_of_a_part_begins_at_its_key_frame(plain: PlayableLog, tmp_path: Path) -> None:
    exported = export(plain.library, plain.range(5, 9), tmp_path / "a.mp4")

    keys = [s.wall_us for s in plain.truth.shots if s.key and s.wall_us <= at(5)]
    assert exported.start_us == keys[-1]
    shown = [s for s in plain.truth.shots if keys[-1] <= s.wall_us < at(9)]
    assert exported.pictures == len(shown)


def test_clip_starts_at_the_requested_time(troubled: PlayableLog, tmp_path: Path) -> None:
    file = tmp_path / "a.mp4"
    made = clip(troubled.library, troubled.range(3.05, 35))
    file.write_bytes(b"".join(made.chunks))

    assert made.mime.startswith('video/mp4; codecs="avc1.')
    check_decodes(file)
    first_us = at(3.05)
    shown = [(at_s, number) for at_s, number in numbers_in(file) if at_s >= 0]
    for at_s, number in (shown[0], shown[20], shown[-1]):
        assert number == troubled.truth.shown_at(first_us + round(at_s * 1e6) + 2000).number


@pytest.mark.parametrize(("from_s", "to_s", "length_s"), [(20, 3600, 4), (4, 10, 6), (0, 1e6, 24)])
def test_clip_is_no_longer_than_its_footage(
    plain: PlayableLog, from_s: float, to_s: float, length_s: float
) -> None:
    init = next(clip(plain.library, plain.range(from_s, to_s)).chunks)
    (duration,) = struct.unpack_from(">Q", init, init.index(b"mehd") + 8)
    assert duration / MOVIE_TIMESCALE == pytest.approx(length_s, abs=0.2)


@pytest.mark.parametrize("b_frames", [0, 2])
def test_time_before_a_clip_does_not_count_as_its_length(tmp_path: Path, b_frames: int) -> None:
    stored = store_playable_log(tmp_path, FootageSpec(seconds=8, sound=True, b_frames=b_frames))
    file = tmp_path / "a.mp4"
    file.write_bytes(b"".join(clip(stored.library, stored.range(3.85, 5.85)).chunks))
    check_decodes(file)
    end_s = numbers_in(file)[-1][0] + 0.1
    with av.open(str(file)) as container:  # Chromium has the same demuxer
        assert container.duration / 1e6 == pytest.approx(end_s, abs=0.5)


def test_a_camera_that_is_off_at_night_is_exported(tmp_path: Path) -> None:
    night = Outage(from_s=4, to_s=14 * 3600)
    stored = store_playable_log(
        tmp_path, FootageSpec(seconds=night.to_s + 4, sound=True, outages=(night,))
    )
    whole = stored.range(0, night.to_s + 4)
    export(stored.library, whole, tmp_path / "export.mp4")
    made = clip(stored.library, whole)
    (tmp_path / "clip.mp4").write_bytes(b"".join(made.chunks))

    for file in (tmp_path / "export.mp4", tmp_path / "clip.mp4"):
        packets = probe_packets(file)
        shots = stored.truth.shots
        assert len(packets) >= len(shots)
        apart = (packets[-1].pts - packets[0].pts) / 90_000
        assert apart == pytest.approx((shots[-1].wall_us - shots[0].wall_us) / 1e6, abs=0.1)
        assert len(numbers_in(file)) == len(packets)


def test_clip_without_decodable_pictures_is_an_error(plain: PlayableLog, tmp_path: Path) -> None:
    for file in log_files([plain.path]):
        content = bytearray(file.read_bytes())
        for line in list_records(file):
            if line.kind == "piece":
                start = line.offset + line.header.header_length
                content[start : line.offset + line.length] = bytes(line.header.payload_length)
        (tmp_path / file.name).write_bytes(content)
    library = FootageCache(Archive([tmp_path]))

    with pytest.raises(NoPicture, match="decoded"):
        list(clip(library, plain.range(4, 9)).chunks)


def test_clip_is_sent_in_fragments(plain: PlayableLog) -> None:
    chunks = clip(plain.library, plain.range(0, 20)).chunks
    init = next(chunks)
    assert init[4:8] == b"ftyp"
    assert next(chunks)[4:8] == b"moof"
    assert len(list(chunks)) >= 8


def test_range_without_footage_is_an_error(plain: PlayableLog, tmp_path: Path) -> None:
    with pytest.raises(PlaybackError, match="no playable footage"):
        clip(plain.library, plain.range(500, 600))
    with pytest.raises(PlaybackError, match="no playable footage"):
        export(plain.library, FootageRange(key=GATE, from_us=0, to_us=9), tmp_path / "a.mp4")
    assert not list(tmp_path.iterdir())


@pytest.mark.parametrize(("piece_s", "last"), [(0.5, 46), (0.43, 49)])
def test_b_frames_at_the_end_of_a_range_are_in_the_file(
    tmp_path: Path, piece_s: float, last: int
) -> None:
    """They are in a piece that begins with a picture after the range."""
    spec = FootageSpec(seconds=8, sound=True, b_frames=2, piece_s=piece_s)
    stored = store_playable_log(tmp_path / "log", spec)
    end_us = next(shot.wall_us for shot in stored.truth.shots if shot.number == last) + 1
    wanted = FootageRange(key=GATE, from_us=at(3), to_us=end_us)
    export(stored.library, wanted, tmp_path / "a.mp4")
    (tmp_path / "b.mp4").write_bytes(b"".join(clip(stored.library, wanted).chunks))
    for name in ("a.mp4", "b.mp4"):
        assert {number for _, number in numbers_in(tmp_path / name)} >= {*range(30, last + 1)}
