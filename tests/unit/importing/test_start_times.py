"""The start of a video, from names and tags as devices write them."""

from zoneinfo import ZoneInfo

import pytest

from kilocam.core import ConfigError, KilocamError, parse_time
from kilocam.importing.folders import find_videos, frigate_camera
from kilocam.importing.start_times import find_start, parse_start

BERLIN = ZoneInfo("Europe/Berlin")
NOW = parse_time("2026-06-01T00:00:00Z")
START = parse_time("2024-05-21T13:05:09+02:00")


@pytest.mark.parametrize("name", [
    "VID_20240521_130509.mp4", "20240521130509.264", "2024-05-21 13-05-09.mkv",
    "NVR_ch1_main_20240521130509_20240521140000.dav", "RecM01_20240521_130509_130555_6D28808.mp4",
    "192.168.1.64_01_20240521130509000.mp4", "PXL_20240521_110509000.mp4", "gate-1716289509.ts",
    "WhatsApp Video 2024-05-21 at 1.05.09 PM.mp4", "Aufnahme 2024-05-21 um 13.05.09.mov",
    "Door 5-21-2024, 7.05.09am GMT-4 - 5-21-2024, 7.06.00am GMT-4.mp4", "21.05.2024_13.05.09.AVI",
    "vlc-record-2024-05-21-13h05m09s-rtsp.mp4", "gate_2024-05-21T11-05-09Z.mp4",
    "20240521-130509-1400.mp4", "1716289509000.mp4", "2024-05-21_13-05-09_2.mp4",
    "2024-05-21/001/dav/13/13.05.09-13.10.00[M][0@0][0].dav", "2024-05/21/13/gate/05.09.mp4",
    "recordings/2024-05-21/11/gate/05.09.mp4", "D:\\recordings\\2024-05-21\\11\\gate\\05.09.mp4",
    "backup 2025-01-01 10.00.00/20240521_130509.mp4", "cam_1_2_2024-05-21_13-05-09.mp4",
])  # fmt: skip
def test_name_gives_the_start(name):
    assert find_start(name, {}, BERLIN, NOW).start_us == START


@pytest.mark.parametrize("tags", [
    {"creation_time": "2024-05-21T11:05:09.000000Z"}, {"DATE": "2024:05:21 13:05:09"},
    {"creation_time": "2024-05-21T11:06:09Z", "com.android.version": "12"},
    {"creation_time": "2025-01-01T00:00:00Z",
     "com.apple.quicktime.creationdate": "2024-05-21T05:05:09-0600"},
])  # fmt: skip
def test_metadata_gives_the_start(tags):
    assert find_start("IMG_1.MOV", tags, BERLIN, NOW, duration_us=60_000_000).start_us == START


@pytest.mark.parametrize(("name", "tag", "count"), [
    ("clip.mp4", "", 0), ("VID-20240521-WA0001.mp4", "", 0), ("2024-05-21/0001.mp4", "", 0),
    ("20240521_0001.mp4", "", 1), ("clip.mp4", "1970-01-01T00:00:00Z", 0),
    ("20990521_130509.mp4", "", 0), ("20260601_060000.mp4", "", 1),
    ("03-04-2024 10.00.00.mp4", "", 2), ("20241027_023000.mp4", "", 2),
    ("20240521_130509.mp4", "2024-05-21T13:05:09Z", 2),
])  # fmt: skip
def test_unclear_start_is_not_guessed(name, tag, count):
    found = find_start(name, {"creation_time": tag}, BERLIN, NOW)
    assert (found.start_us, len(found.candidates)) == (None, count)


def test_metadata_settles_day_and_month():
    tag = "2024-03-04T09:00:00Z"
    found = find_start("03-04-2024 10.00.00.mp4", {"creation_time": tag}, BERLIN, NOW)
    assert found.start_us == parse_time(tag)


def test_name_counts_before_the_time_of_an_export():
    tags = {"creation_time": "2024-06-01T08:00:00Z"}
    assert find_start("20240521_130509.mp4", tags, BERLIN, NOW).start_us == START


@pytest.mark.parametrize("text", [
    "2024-05-21T11:05:09Z", " 2024-05-21  13:05:09\r", "21.5.2024, 13:05:09",
    "5/21/2024 1:05:09 p.m.", "2024-05-21 11:05:09 UTC", "2024-05-21t13:05:09",
])  # fmt: skip
def test_typed_start(text):
    assert parse_start(text, BERLIN) == START


@pytest.mark.parametrize(("text", "word"), [
    ("3/4/2024 10:00", "ambiguous"), ("2024-10-27 02:30", "ambiguous"), ("2024-05-21", "valid"),
    ("2024-05-21 13:05 PST", "valid"), ("2024-02-30 10:00", "valid"),
])  # fmt: skip
def test_unclear_typed_start_is_refused(text, word):
    with pytest.raises(ConfigError, match=word):
        parse_start(text, BERLIN)


def test_folder_gives_its_videos_in_order(tmp_path):
    recording = "recordings/2024-05-21/11/Gate/05.09.mp4"
    wanted = ["part2.MP4", "part10.mp4", recording]
    with pytest.raises(KilocamError, match="no video"):
        find_videos(tmp_path)
    for name in [*wanted, "._part2.MP4", "notes.txt", "clips/previews/gate/1.mp4"]:
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).touch()
    assert find_videos(tmp_path) == [tmp_path / name for name in wanted]
    assert list(map(frigate_camera, wanted)) == [None, None, "gate"]
