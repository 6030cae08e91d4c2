"""Devices that bend the standard: the simulated device, with its answers rewritten."""

import re
import socket
from dataclasses import replace
from datetime import UTC, datetime, timedelta

import pytest

from kilocam.cameras.ingest import ConnectFailed
from kilocam.cameras.onvif import OnvifDevice, OnvifLoginError, read_profiles
from kilocam.cameras.onvif.http_post import HttpPoster
from kilocam.cameras.onvif.subscription import LIFETIME_S, PullPoint, next_subscription_s
from kilocam.cameras.setup.stream_finder import StreamFinder, open_player
from kilocam.cameras.simulate.onvif import DeviceProfile, SimulatedDevice

TIME_PARTS = ("Year", "Month", "Day", "Hour", "Minute", "Second")
ADDRESS = rb"(Address>)http://127.0.0.1:(\d+)"


@pytest.fixture
def rewrite(monkeypatch):
    def install(pattern: bytes, replacement) -> None:
        post = HttpPoster.post

        async def rewritten(*arguments):
            answer = await post(*arguments)
            return replace(answer, body=re.sub(pattern, replacement, answer.body))

        monkeypatch.setattr(HttpPoster, "post", rewritten)

    return install


@pytest.fixture
def closed_port():
    with socket.socket() as holder:
        holder.bind(("127.0.0.1", 0))
        yield holder.getsockname()[1]


@pytest.mark.asyncio
@pytest.mark.parametrize(
    ("pattern", "replacement"),
    [
        (ADDRESS, rb"\1http://inner.invalid:\2:\2"),
        (ADDRESS, rb"\1http://"),
        (ADDRESS, rb"\1http://127.0.0.1:CLOSED"),
        (rb' xmlns:(wsa|wsnt|tt)="[^"]*"', b""),
    ],
    ids=["two-ports", "no-host", "wrong-port", "undeclared"],
)
async def test_subscription_works_and_is_freed(rewrite, closed_port, pattern, replacement):
    rewrite(pattern, replacement.replace(b"CLOSED", b"%d" % closed_port))
    async with SimulatedDevice() as camera:
        device = await OnvifDevice(camera.url).open()
        async with PullPoint(device) as subscription:
            camera.fire("person")
            assert any(each.is_active for each in await subscription.pull())
        assert (camera.events.subscription_count, subscription.held_until_s) == (0, 0)


def test_failing_subscriptions_become_rare_and_do_not_pile_up():
    for held_s, most in ((0, 16), (LIFETIME_S, 12)):
        now_s, starts = 0.0, []
        while now_s < 500:
            starts.append(now_s)
            now_s = next_subscription_s(len(starts), now_s, now_s + held_s)
        assert starts[1] <= 1
        assert len(starts) <= most
    assert starts[3] >= starts[2] + LIFETIME_S


@pytest.mark.asyncio
async def test_bare_ampersand_stays_in_the_stream_address(rewrite):
    rewrite(b"&amp;", b"&")
    profile = DeviceProfile("a", "rtsp://127.0.0.1/stream=0&onvif=0.sdp?a&b")
    async with SimulatedDevice(profiles=[profile]) as camera:
        device = await OnvifDevice(camera.url).open()
        assert [each.url for each in await read_profiles(device)] == [profile.url]


@pytest.mark.asyncio
@pytest.mark.parametrize(
    ("tag", "error_s", "reported_s"),
    [("UTCDateTime", 0, 0), ("UTCDateTime", 1000, 1000), ("LocalDateTime", 1000, None)],
)
async def test_login_works_if_only_local_time_is_told(rewrite, tag, error_s, reported_s):
    def local_time(found: re.Match[bytes]) -> bytes:
        zone = "<tt:TimeZone><tt:TZ>AEST-10</tt:TZ></tt:TimeZone>"
        told = [int(re.search(rb"%b>(\d+)" % name.encode(), found[0])[1]) for name in TIME_PARTS]
        local = (datetime(*told, tzinfo=UTC) + timedelta(hours=10)).timetuple()
        parts = [f"<tt:{n}>{v}</tt:{n}>" for n, v in zip(TIME_PARTS, local, strict=False)]
        later = f"<tt:Date>{''.join(parts[:3])}</tt:Date><tt:Time>{''.join(parts[3:])}</tt:Time>"
        return f"{found[1].decode()}{zone}<tt:{tag}>{later}</tt:{tag}>{found[2].decode()}".encode()

    rewrite(rb"(<\w+:SystemDateAndTime>).*(</\w+:SystemDateAndTime>)", local_time)
    async with SimulatedDevice(user="a", password="b", clock_offset_s=error_s) as camera:
        device = await OnvifDevice(camera.url, "a", "b").open()
        await device.read_information()
        refused_count = camera.refused_count
        await device.measure_clock()
        await device.read_information()
        assert 0 < refused_count == camera.refused_count
        assert device.clock_offset_s == pytest.approx(reported_s, abs=60)
        assert device.tells_time


@pytest.mark.asyncio
async def test_refusal_names_a_wrong_clock_and_other_times_are_tried_once():
    async with SimulatedDevice(user="a", password="b", clock_offset_s=5000) as camera:
        device = await OnvifDevice(camera.url, "a", "wrong").open()
        for _ in range(2):
            with pytest.raises(OnvifLoginError, match="clock"):
                await device.read_information()
    assert camera.refused_count == 3


@pytest.mark.asyncio
async def test_closed_stream_port_is_traced_to_the_camera(closed_port):
    profile = DeviceProfile("a", f"rtsp://inner.invalid:{closed_port}/main")
    async with SimulatedDevice(profiles=[profile]) as camera, open_player() as play:
        with pytest.raises(ConnectFailed, match=r"router.*rtsp://127\.0\.0\.1:PORT/main"):
            await StreamFinder(play, 1).find(camera.url)
