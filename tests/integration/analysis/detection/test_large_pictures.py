"""Cameras of 1280x720 with real encoders: residuals, and key frames on a device."""

from dataclasses import replace

import numpy as np
import pytest
from av import VideoFrame
from tests.fakes.encoded_footage import T0, Recording, encode, pictures_of, record

from kilocam.analysis.detection.footage_analyser import FootageAnalyser
from kilocam.analysis.detection.pipeline import AnalysisTask, DetectionState
from kilocam.analysis.picture_reader import PictureReader
from kilocam.core import Window
from kilocam.media.codecs import DecodeError, open_video_decoder

S = 1_000_000
SIZE = 1280, 720
GOP = 5
QUIET_GOPS = 4
GOP_US = GOP * 100_000


@pytest.fixture(scope="module", params=["h264", "h265"])
def camera(request, street) -> Recording:
    """The street without people; they walk in it in the last GOP, which is one piece."""
    spread = [each.to_ndarray(format="rgb24") for each in pictures_of(street, 0, 7, 40)]
    empty = VideoFrame.from_ndarray(np.median(spread, axis=0).astype(np.uint8), format="rgb24")
    frames = [*[empty] * (GOP * QUIET_GOPS), *pictures_of(street, 200, GOP)]
    units = encode(frames, gop=GOP, codec=request.param, size=SIZE)
    return record("large", units, codec=request.param)


def task(camera: Recording, number: int, state: DetectionState) -> AnalysisTask:
    start_us = T0 + number * GOP_US
    key = camera.key
    window = Window(tenant=key.tenant, camera=key.camera, start_us=start_us, end_us=start_us + S)
    footage = camera.between(start_us, start_us + GOP_US)
    return AnalysisTask(
        key=key,
        window=window,
        previous=None,
        is_complete=False,
        footage=footage,
        state=state,
        may_skip_key_frame=True,
    )


def test_residual_replaces_a_quiet_key_frame_and_shows_people(camera, detector):
    analyser, state = FootageAnalyser(detector), DetectionState()
    for number in range(QUIET_GOPS - 1):
        state = analyser.analyse(task(camera, number, state)).state
    # As after a long quiet time, and without the parked cars' own need for pictures.
    state = replace(state, tracker=b"", residuals=replace(state.residuals, changed_us=0))

    quiet = analyser.analyse(task(camera, QUIET_GOPS - 1, state))
    fixed = analyser.analyse(replace(task(camera, QUIET_GOPS - 1, state), may_skip_key_frame=False))
    busy = analyser.analyse(task(camera, QUIET_GOPS, quiet.state))

    assert set(quiet.stages) == {"residual"}
    assert "decode" in fixed.stages
    assert "residual" not in fixed.stages
    assert busy.stages["residual"].passed == 1
    assert sum(each.label == "person" for each in busy.findings.objects) >= 2


def test_large_key_frames_go_to_the_device_and_to_software_if_it_fails(camera, monkeypatch):
    monkeypatch.setattr("kilocam.analysis.picture_reader._MIN_DEVICE_BYTES", 1000)
    opened = []

    def on(device):
        def opener(entry):
            opened.append(device)
            if device == "broken":
                raise DecodeError("the driver refuses")
            return open_video_decoder(entry)

        return opener

    reader, footage = PictureReader(on=on), camera.between(T0, T0 + GOP_US)
    in_software = next(reader(footage, T0)).grey(96, 54)
    for device in ("good", "broken"):
        reader.use_devices((("h264", device), ("hevc", device)))
        assert np.array_equal(next(reader(footage, T0)).grey(96, 54), in_software)
    assert opened == ["good", "broken"]
