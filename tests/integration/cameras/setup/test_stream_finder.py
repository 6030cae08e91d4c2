"""The search for streams, with a simulated ONVIF device and a table in place of RTSP sessions."""

from contextlib import asynccontextmanager
from types import SimpleNamespace
from unittest.mock import AsyncMock

import pytest
from tests.integration.cameras.ingest.test_bad_cameras import answers, server

from kilocam.cameras.ingest import ConnectFailed
from kilocam.cameras.setup import stream_finder
from kilocam.cameras.setup.brands import StreamPair
from kilocam.cameras.setup.stream_finder import LoginRefused, StreamFinder
from kilocam.cameras.simulate.onvif import DeviceProfile, SimulatedDevice
from kilocam.core import GapCause
from kilocam.core.types.camera_address import is_onvif_address, parse_camera_host
from kilocam.fleet.camera_logins import split_login

asynchronous = pytest.mark.asyncio


class Streams:
    """Plays addresses that contain a key of `widths`, and notes all that were tried."""

    def __init__(self, widths, otherwise=GapCause.NOT_FOUND):
        self.tried, self._widths, self._otherwise = [], widths, otherwise

    async def play(self, url, seconds):
        self.tried.append(url)
        if split_login(url)[1:] != ("me", "secret"):
            raise ConnectFailed(GapCause.UNAUTHORIZED, "401")
        for key, width in self._widths.items():
            if key in url:
                report = SimpleNamespace(tracks=[SimpleNamespace(width=width, height=1)])
                return SimpleNamespace(session=SimpleNamespace(sdp=b""), report=report)
        raise ConnectFailed(self._otherwise, "it does not play")

    async def find(self, address, brand=""):
        return await StreamFinder(self.play, 1, brand).find(address)


@asynccontextmanager
async def rtsp_host(header=""):
    async with server(answers(f"RTSP/1.0 401 Unauthorized\r\n{header}\r\n".encode())) as port:
        yield f"127.0.0.1:{port}"


def onvif_device(*profiles, **options):
    profiles = profiles or (
        DeviceProfile("a", "rtsp://10.0.0.1/big", 1920, 1080, has_ptz=True),
        DeviceProfile("b", "rtsp://10.0.0.1/small"),
    )
    return SimulatedDevice(user="me", password="secret", profiles=profiles, **options)


@asynchronous
@pytest.mark.parametrize("form", ["{}", "http://{}/", "http://{}/onvif/device_service"])
async def test_onvif_gives_streams_brand_clock_and_features(form, monkeypatch):
    monkeypatch.setattr(stream_finder, "read_greeting", AsyncMock(return_value=None))
    async with onvif_device(manufacturer="HIKVISION", clock_offset_s=-3600) as device:
        address = form.format(f"me:secret@127.0.0.1:{device.port}")
        found = await Streams({"/big": 1920, "/small": 640}).find(address)
    assert found.streams == StreamPair("rtsp://127.0.0.1/big", "rtsp://127.0.0.1/small")
    assert (found.brand, found.description.onvif_url) == ("Hikvision", device.url)
    assert found.description.features == ("events", "ptz")
    assert "behind" in found.advice[0]
    assert any("H.264+" in each for each in found.advice)


@asynchronous
async def test_password_in_an_address_of_the_camera_is_not_given_back():
    profiles = [
        DeviceProfile(name, f"rtsp://127.0.0.1/{name}?usr=me&pwd=secret", video_source=name)
        for name in ("left", "right")
    ]
    async with onvif_device(*profiles) as device:
        found = await Streams({"/left?usr=me&pwd=secret": 640}).find(
            device.url.replace("//", "//me:secret@")
        )
    assert found.streams.main == "rtsp://127.0.0.1/left?usr={user}&pwd={password}"
    assert "/right" in found.advice[0]
    assert "secret" not in str(found.summary())


@asynchronous
async def test_refused_onvif_login_is_tried_once():
    streams = Streams({})
    async with onvif_device() as device:
        with pytest.raises(LoginRefused, match="ONVIF user"):
            await streams.find(f"me:wrong@127.0.0.1:{device.port}")
    assert (device.refused_count, streams.tried) == (1, [])


@asynchronous
async def test_quirk_37_reolink_without_working_rtsp_is_played_by_http_flv():
    streams = Streams({"channel0_main": 2560, "channel0_ext": 896}, GapCause.SILENT)
    async with onvif_device(manufacturer="Reolink") as device:
        found = await streams.find(f"me:secret@127.0.0.1:{device.port}")
    assert found.streams.main.startswith("http://127.0.0.1/flv?")
    assert found.streams.sub.endswith("channel0_ext.bcs&user={user}&password={password}")
    assert streams.tried[-1].endswith("&user=me&password=secret")
    assert "RTSP is not used" in found.advice[0]


@asynchronous
async def test_known_paths_are_tried_once_each_without_onvif():
    streams = Streams({"/live1.sdp": 1280, "/live2.sdp": 640})
    async with rtsp_host() as host:
        found = await streams.find(f"me:secret@{host}")
    assert found.streams == StreamPair(f"rtsp://{host}/live1.sdp", f"rtsp://{host}/live2.sdp")
    assert len(streams.tried) == len(set(streams.tried)) > 10


@asynchronous
async def test_server_header_puts_its_brand_first():
    streams = Streams({"/": 1280})  # the same stream at any path
    async with rtsp_host("Server: H264DVR 1.0\r\n") as host:
        found = await streams.find(f"me:secret@{host}")
    assert streams.tried[0].endswith("/user=me_password=secret_channel=1_stream=0.sdp")
    assert (found.brand, found.streams.sub) == ("XMEye", "")


@asynchronous
async def test_search_ends_at_the_first_401():
    streams = Streams({})
    async with rtsp_host() as host:
        with pytest.raises(LoginRefused):
            await streams.find(f"me:wrong@{host}")
    assert len(streams.tried) == 1


@asynchronous
async def test_named_brand_is_the_only_one_tried():
    streams = Streams({"/stream1": 1280})
    async with rtsp_host() as host:
        with pytest.raises(ConnectFailed, match="known paths"):
            await streams.find(f"me:secret@{host}", "dahua")
    assert len(streams.tried) == 1


@asynchronous
async def test_port_of_another_service_gets_no_login():
    streams = Streams({})
    async with server(answers(b"HTTP/1.1 401 No\r\nContent-Length: 0\r\n\r\n")) as port:
        with pytest.raises(ConnectFailed, match="neither RTSP nor ONVIF"):
            await streams.find(f"me:secret@127.0.0.1:{port}")
    assert not streams.tried


def test_kinds_of_addresses_are_told_apart():
    for host in ("cam", "me:p@ss@10.0.0.1:554", "[fe80::1]:80", "HTTP://cam/"):
        assert parse_camera_host(host)
    for other in (
        "cam/1",
        "cam:0",
        "rtmp://cam",
        "http://cam/?action=stream",
        "http://cam/onvif/1",
    ):
        assert not parse_camera_host(other)
        assert not is_onvif_address(other)
