"""Choosing the decoder for transcoding by correct pictures and cost.

Test machines may have no device, so software decoders take the place of devices.
"""

import subprocess
import sys

import pytest
import uvloop
from av.codec.hwaccel import hwdevices_available
from av.video.codeccontext import VideoCodecContext

from kilocam.media.codecs import (
    DecoderFactory,
    H264Format,
    H265Format,
    PatternSpec,
    PictureFormat,
    hwaccel,
    open_video_decoder,
)
from kilocam.media.codecs.hwaccel import (
    TRIAL_COMMAND,
    Codec,
    DecoderSelector,
    DeviceTrial,
    measure_device,
    try_devices,
)

ENTRY = H265Format(config=b"\1\1")


def trial(device: str, ms: float, codec: Codec = "hevc") -> DeviceTrial:
    return DeviceTrial(device=device, codec=codec, ms=ms, software_ms=2.0)


def test_cheapest_device_is_used_if_cheaper_than_software() -> None:
    opened = []

    def on(device: str) -> DecoderFactory:
        def opener(entry: PictureFormat) -> VideoCodecContext:
            opened.append(device)
            return open_video_decoder(entry)

        return opener

    decoders = DecoderSelector(on)
    decoders.open(ENTRY)
    decoders.choose([trial("slow", 2.5)])
    decoders.open(ENTRY)
    decoders.choose([trial("other", 0.1, "h264"), trial("best", 0.5), trial("good", 1.5)])
    decoders.open(ENTRY)
    decoders.open(H265Format(config=b"\1\2"))  # ten bits, which no trial covers
    assert opened == ["best"]


def test_software_decodes_what_a_device_refuses() -> None:
    decoders = DecoderSelector()  # with real devices; this machine may have none
    decoders.choose([trial("no such device", 0.5), trial("v4l2m2m", 0.6)])
    assert decoders.open(ENTRY).name == "hevc"


def test_device_with_wrong_pictures_is_refused(monkeypatch) -> None:
    monkeypatch.setattr(hwaccel, "_SEGMENT", PatternSpec(width=320, height=180, fps=15, seconds=2))

    def blurred(entry: PictureFormat) -> VideoCodecContext:
        return open_video_decoder(entry, deblocking=False)

    assert measure_device("blurred", "h264", blurred) is None
    found = measure_device("software", "hevc", open_video_decoder)
    assert found is not None
    assert found.ms > 0 < found.software_ms


def test_trials_continue_after_a_driver_crash() -> None:
    crashes_twice = """if 1:
        import json, os, signal, sys
        for count, device in enumerate(sys.argv[1:]):
            print("{}", flush=True)
            if count == 1 and len(sys.argv) > 3:
                os.kill(os.getpid(), signal.SIGKILL)
            works = dict(device=device, codec="h264", ms=1, software_ms=2)
            print(json.dumps(works), flush=True)
    """
    trials = uvloop.run(try_devices([sys.executable, "-c", crashes_twice]))
    devices = [*hwdevices_available(), "v4l2m2m"]
    crashed = devices[1 : len(devices) - 1 : 2]
    assert [trial.device for trial in trials] == [each for each in devices if each not in crashed]


def test_quick_sync_is_measured_only_with_a_graphics_device(monkeypatch, tmp_path) -> None:
    measured = []
    monkeypatch.setattr(hwaccel, "device_decoder", lambda _device, alone: lambda _entry: None)
    monkeypatch.setattr(hwaccel, "measure_device", lambda _, codec, __: measured.append(codec))
    hwaccel._try("qsv", tmp_path)
    assert measured == []
    (tmp_path / "renderD128").touch()
    hwaccel._try("qsv", tmp_path)
    assert measured == ["hevc", "h264"]


def test_missing_devices_are_skipped() -> None:
    found = subprocess.run(
        [*TRIAL_COMMAND, "v4l2m2m", "nowhere"], capture_output=True, check=True, timeout=60
    )
    assert not found.stderr
    assert found.stdout == b"{}\n{}\n"


@pytest.mark.skipif("qsv" not in hwdevices_available(), reason="this FFmpeg has no Quick Sync")
def test_quick_sync_gets_its_own_decoders() -> None:
    opener = hwaccel.device_decoder("qsv")
    assert opener(H265Format(config=b"")).name == "hevc_qsv"
    assert opener(H264Format(config=b"", width=64, height=64)).name == "h264_qsv"
