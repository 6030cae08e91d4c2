"""USB cameras through GStreamer's `v4l2src`; only the kernel's side is simulated."""

from pathlib import Path

import av
import numpy as np
import pytest
from tests.fakes.memory_sink import MemoryPieceSink
from tests.fakes.usb_camera import FPS, HEIGHT, WIDTH, UsbCamera, coded
from tests.integration.cameras.ingest.test_gstreamer_source import (
    UNUSED,
    check_follows,
    played,
    recorded,
    slices,
    units,
    until,
    until_recorded,
)

from kilocam.cameras.ingest import ConnectFailed, TcpDialler
from kilocam.cameras.ingest.gstreamer_source import connect_camera
from kilocam.core import GapCause
from kilocam.media.bitstream import split_annex_b
from kilocam.media.codecs import GStreamerPipelines

pytestmark = pytest.mark.needs("gstreamer")

SECONDS = 2


@pytest.fixture(scope="module")
def pictures() -> list[av.VideoFrame]:
    source = f"testsrc2=size={WIDTH}x{HEIGHT}:rate={FPS}:duration={SECONDS}"
    with av.open(source, format="lavfi") as encoded:
        return list(encoded.decode(video=0))


@pytest.fixture
def camera(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> UsbCamera:
    camera = UsbCamera(tmp_path)
    for name, value in camera.environment.items():
        monkeypatch.setenv(name, value)
    return camera


def decoded(sink: MemoryPieceSink) -> list[av.VideoFrame]:
    """The recorded pictures."""
    decoder, shown = av.VideoCodecContext.create("h264", "r"), []
    for unit in units(sink):
        packet = av.Packet(b"".join(b"\0\0\0\1" + nal for nal in unit.units))
        packet.pts = unit.ts
        shown += decoder.decode(packet)
    return shown


@pytest.mark.asyncio
@pytest.mark.parametrize("coding", ["YUYV", "MJPG"])
async def test_usb_camera_is_recorded_in_real_time(
    coding: str, camera: UsbCamera, pictures: list[av.VideoFrame]
) -> None:
    camera.add(coding, coded(coding, pictures))
    camera.add("YUYV", [b"\0"], 1920, 1080, fps=5)  # the default of GStreamer
    camera.plug_in()
    async with recorded(f"v4l2://{camera.device}") as (ingest, sink):
        await until_recorded(ingest, sink, 2 * FPS)
    originals = [picture.to_ndarray(format="rgb24").astype(float) for picture in pictures]
    begun = []
    for shown in decoded(sink)[::10]:
        picture = shown.to_ndarray(format="rgb24")
        errors = [np.mean((picture - original) ** 2) for original in originals]
        assert 10 * np.log10(255**2 / min(errors)) > 30
        assert shown.pts is not None
        begun.append(shown.pts / 90_000 - errors.index(min(errors)) / FPS)
    rounds = [(each - begun[0]) / SECONDS for each in begun]
    assert rounds == pytest.approx([round(each) for each in rounds], abs=0.01)


@pytest.mark.asyncio
async def test_h264_of_a_usb_camera_is_recorded_unchanged(
    camera: UsbCamera, pictures: list[av.VideoFrame]
) -> None:
    encoded = coded("H264", pictures)
    camera.add("H264", encoded)
    camera.plug_in()
    async with recorded(f"v4l2://{camera.device}") as (ingest, sink):
        await until_recorded(ingest, sink, 2 * FPS)
    (received,) = played(sink)
    check_follows(
        received, 3 * slices(nal for picture in encoded for nal in split_annex_b(picture))
    )


@pytest.mark.asyncio
async def test_usb_camera_error_is_reported(camera: UsbCamera) -> None:
    url, pipelines = f"v4l2://{camera.device}", GStreamerPipelines(UNUSED)
    try:
        with pytest.raises(ConnectFailed, match=f"{url}: .*plugged"):
            await connect_camera(url, TcpDialler(), pipelines)
        camera.plug_in()
        with pytest.raises(ConnectFailed, match=f"{url}: .*permission"):
            await connect_camera(url, TcpDialler(), pipelines)
    finally:
        await pipelines.close()


@pytest.mark.asyncio
async def test_busy_or_unplugged_usb_camera_is_reported_and_reconnected(
    camera: UsbCamera, pictures: list[av.VideoFrame]
) -> None:
    url = f"v4l2://{camera.device}"
    camera.add("YUYV", coded("YUYV", pictures))
    camera.plug_in()
    async with recorded(url, url) as (ingest, sink):

        def say(text: str) -> int:
            reasons = [status.reason for status in ingest.status()]
            return sum(reason.startswith(url) and text in reason for reason in reasons)

        await until(lambda: say("busy") == 1 and bool(sink.pieces))
        camera.unplug()
        await until(lambda: say("plugged") == 2)
        camera.plug_in()
        await until(lambda: len(sink.sessions) == 2)
    assert {gap.cause for _, gap in sink.gaps} == {GapCause.NOT_CONNECTED}
