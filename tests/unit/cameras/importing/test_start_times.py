"""The start of a video, from names and tags as devices write them."""

from collections import Counter
from zoneinfo import ZoneInfo

import pytest

from kilocam.cameras.importing.camera_names import suggest_camera
from kilocam.cameras.importing.folders import find_videos, frigate_camera
from kilocam.cameras.importing.start_times import find_start, parse_start
from kilocam.core import ConfigError, KilocamError, parse_time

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
    "aqara_video/20240521/130509.mp4", "DCIM/Movie/2024_0521_130509_001F.MP4",
    "2024/05/21/13/13-05-09.mp4", "2024052113/05M09S_1716289509.mp4", "2024052113/05M09S.mp4",
    "20240521/record000/P240521_130509_131500.265", "A240521_130509_130526.264",
    "NO20240521-130509-000123F.MP4", "21052024_130509.avi", "May 21, 2024 1.05.09 PM.mp4",
    "21-May-2024 13.05.09.mp4", "2024年05月21日13时05分09秒.mp4", "2024-05-21/gate_13-05-09.mp4",
    "2024-05-21/240521_130509_001_FH.MP4", "2024-05-21_13-05-09-left_repeater.mp4",
    "Door 5-21-2024, 4.05.09 PDT.mp4", "2024-05-21 7.05.09am EDT.mp4", "20240521_130509_CEST.mp4",
    "2024-05-21 12_05_09 PM (UTC+01_00).mkv", "2024-05-21T11_05_09+00_00.mp4",
    "2024-05-21 16.35.09+05_30.mp4", "2024-05-21 07:05:09.000-0400.mp4", "20240521_130509_LEFT.mp4",
    "2024-05-21 13:05:09-13:30:00.mp4", "2024-05-21/07.05.09 EDT.mp4",
    "2024-05-21 13.05.09+0200.ts",
])  # fmt: skip
def test_name_gives_the_start(name):
    assert find_start(name, {}, BERLIN, NOW).start_us == START


@pytest.mark.parametrize(
    "tags",
    [
        {"creation_time": "2024-05-21T11:05:09.000000Z"},
        {"DATE": "2024:05:21 13:05:09"},
        {"creation_time": "2024-05-21T11:06:09Z", "com.android.version": "12"},
        {
            "creation_time": "2025-01-01T00:00:00Z",
            "com.apple.quicktime.creationdate": "2024-05-21T05:05:09-0600",
        },
    ],
)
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


@pytest.mark.parametrize(("name", "count"), [
    ("Gate (ab12) - 2024-05-21 - 06.05.09-0500.mp4", 2), ("Roof_2024-05-21T03_05_09-0800.mp4", 2),
    ("2024-05-21 16.35.09 IST.mp4", 3), ("2024-05-21 13.05.09 WAT.mp4", 1),
    ("2024-05-21 13.05.09 (Pacific Standard Time).mp4", 1), ("UTC_20240521_110509.mp4", 2),
    ("2024-05-21 04.05.09 - 04.06.00 PDT.mp4", 2), ("240521_130509_001_FH.MP4", 2),
    ("21.05.24 13-05-09.avi", 2), ("blink/24-05/24-05-21/11-05-09_Door_001.mp4", 2),
    ("record/2024Y05M21D13H/05M09S38.mp4", 2), ("2024Y05M21D11H/E105M09S51.mp4", 2),
    ("2024-05-21 13.05.09 GMT+5.5.mp4", 1), ("2024-05-21 13_05_09 (UTC_02_00).mp4", 1),
    ("2024-05-21 13.05.09 Europe-Berlin.mp4", 1), ("20240521/13/05_09_1.mp4", 2),
    ("20240521/13/05.09.mp4", 2), ("20240521/clip_130509.mp4", 1), ("24-05-21/13-05-09_a.mp4", 2),
])  # fmt: skip
def test_start_is_among_those_that_are_offered(name, count):
    found = find_start(name, {}, BERLIN, NOW)
    assert (found.start_us, len(found.candidates)) == (None, count)
    assert START in [each.start_us for each in found.candidates]


@pytest.mark.parametrize("name", ["record/20240521/13/05.mp4", "2024/05/21/13/05.mp4"])
def test_folders_give_the_minute(name):
    assert find_start(name, {}, BERLIN, NOW).start_us == START - 9_000_000


@pytest.mark.parametrize("name", ["2024-05-21 06.05.09-0500.mp4", "2024-05-21 06.05.09 CDT.mp4"])
def test_zone_of_the_cameras_is_not_asked_for(name):
    assert find_start(name, {}, ZoneInfo("America/Chicago"), NOW).start_us == START


def test_hour_that_a_name_may_repeat_is_asked_for():
    found = find_start("20240521/13/1305.mp4", {}, BERLIN, NOW)
    assert (found.start_us, found.candidates[0].start_us) == (None, START - 9_000_000)


def test_name_of_a_dashcam_settles_its_local_tag():
    tags = {"creation_time": "2024-05-21T13:05:09.000000Z", "device": "unknown"}
    assert find_start("2024_0521_130509_F.MP4", tags, BERLIN, NOW).start_us == START


@pytest.mark.parametrize(("path", "camera"), [
    ("rec/drive/2024-05-21/13-05-09.mp4", "drive"), ("rec/2024-05-21/Back Yard/a.mp4", "back-yard"),
    ("Car/SentryClips/2024-05-21_13-15-00/2024-05-21_13-05-09-left_repeater.mp4",
     "car-left-repeater"),
    ("Car/DCIM/Movie/RO/2024_0521_130509_001R.MP4", "car-rear"),
    ("20240521_130509_NF.mp4", "front"),
    ("Car/Normal/Front/NO20240521-130509-000123F.MP4", "car-front"),
    ("Car/240521_130509_001_RH.MP4", "car-rear"), ("Car/20240521_130509_0001_N_A.MP4", "car-a"),
    ("usb/ch02_20240521130509.mp4", "usb-ch2"), ("usb/2024-05-21/002/dav/13/a.dav", "usb-ch2"),
    ("usb/NVR_ch1_main_20240521130509_20240521140000.dav", "nvr-ch1"),
    ("zm/2/2024/a.mp4", "zm-ch2"),
    ("a/Front Door 5-21-2024, 7.05.09am EDT - 5-21-2024, 7.06.00am EDT.mp4", "front-door"),
    ("a/Cam 5-21-2024 13.05.09.mp4", "cam"),
    ("a/gate-1716289509.ts", "gate"), ("blink/24-05/24-05-21/11-05-09_Porch_001.mp4", "porch"),
    ("a/Drive_01_20240521130509.mp4", "drive-01"), ("a/2024-05-21/11/Gate/05.09.mp4", "gate"),
    *((each, "") for each in (
        "card/record/20240521/13/05.mp4", "20240521/13/05.mp4", "card/DCIM/101GOPRO/GH010042.MP4",
        "a/VID_20240521_130509.mp4", "a/beach.mp4", "a/May/Day 2/part10.mp4",
        "a/Mp4Record/2024-05-21/RecM02_20240521_130509_130622_5328810_123456F.mp4",
        "a/20240521/record000/A240521_130509_130526.264", "a/2024-05-21_13-05-09_person.mp4",
        "a/2024-05-21/13.05.09-13.10.00[R][0@0][0].dav", "a/12-20240521130509.avi",
    )),
])  # fmt: skip
def test_path_suggests_the_camera(path, camera):
    assert suggest_camera(path) == camera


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
    "2024-05-21 04:05:09 PDT", "2024-05-21 06:05:09-0500", "2024-05-21 06:05:09 -05:00",
])  # fmt: skip
def test_typed_start(text):
    assert parse_start(text, BERLIN) == START


@pytest.mark.parametrize(("text", "word"), [
    ("3/4/2024 10:00", "ambiguous"), ("2024-10-27 02:30", "ambiguous"), ("2024-05-21", "valid"),
    ("2024-05-21 13:05 WAT", "valid"), ("2024-02-30 10:00", "valid"),
])  # fmt: skip
def test_unclear_typed_start_is_refused(text, word):
    with pytest.raises(ConfigError, match=word):
        parse_start(text, BERLIN)


def test_folder_gives_its_videos_in_order(tmp_path):
    recording = "recordings/2024-05-21/11/Gate/05.09.mp4"
    wanted = ["part2.MP4", "part10.mpg", recording]
    with pytest.raises(KilocamError, match="no video"):
        find_videos(tmp_path)
    for name in [*wanted, "._part2.MP4", "notes.txt", "clips/previews/gate/1.mp4"]:
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).touch()
    assert find_videos(tmp_path, left_out := Counter()) == [tmp_path / name for name in wanted]
    assert left_out == {"hidden": 1, ".txt": 1, "in clips/": 1}
    assert list(map(frigate_camera, wanted)) == [None, None, "gate"]
