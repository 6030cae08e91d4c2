"""The back channel: what a camera hears, when it hears it, and cameras that refuse."""

import asyncio
from itertools import pairwise
from pathlib import Path

import numpy as np
import pytest
import pytest_asyncio
from testlib.clock import FakeClock
from tests.fakes.ptz_camera import PtzCamera, decode, pitch_of, tone, until

from kilocam.cameras.ingest import CertificatePins, TcpDialler, connect
from kilocam.cameras.onvif import OnvifError, OnvifUnreachableError
from kilocam.cameras.onvif.speaker import CameraSpeaker, has_speaker, open_speaker
from kilocam.cameras.simulate import CameraGroup, SimulatedFleet, Simulator
from kilocam.cameras.simulate.speaker import SimulatedSpeaker
from kilocam.cameras.simulate.transports import SimulatedTransports
from kilocam.media.codecs import StillSpec
from kilocam.media.rtsp import SessionRequest, signed_step
from kilocam.media.rtsp.back_channel import BACK_CHANNEL, choose_back_channel

pytestmark = pytest.mark.asyncio
AAC = (
    "97\r\na=rtpmap:97 MPEG4-GENERIC/16000\r\na=fmtp:97 streamtype=5;mode=AAC-hbr;"
    "sizelength=13;indexlength=3;indexdeltalength=3;config=1408"
)


@pytest_asyncio.fixture
async def camera():
    async with PtzCamera() as made:
        yield made


def at(url, **options):
    return [lambda request: connect(url, TcpDialler(), request=request, **options)]


async def speak(camera, *parts):
    """Play sounds, or pause for seconds, with a clock that only `sleep` moves; gives send times."""
    clock, times = FakeClock(), []

    async def sleep(seconds):
        clock.advance(round(seconds * 1e6))
        times.append(clock.now)

    request = SessionRequest(require=BACK_CHANNEL, choose_media=choose_back_channel)
    connection = await at(camera.url)[0](request)
    speaker = CameraSpeaker(connection, clock, sleep)
    for part in parts:
        if isinstance(part, bytes):
            await speaker.play(part)
        else:
            clock.advance(part * 1_000_000)
    await speaker.finish()
    connection.close()
    await until(lambda: camera.torn_down)
    return times[:-1]


@pytest.mark.parametrize(
    ("formats", "payload_type", "codec", "rate"),
    [
        ("8 0", 0, "pcm_mulaw", 8000),
        ("8", 8, "pcm_alaw", 8000),
        ("9 101\r\na=rtpmap:101 PCMU/16000", 101, "pcm_mulaw", 16000),
        (AAC, 97, "aac", 16000),
    ],
    ids=["pcmu", "pcma", "second-format", "aac"],
)
async def test_tone_arrives_whole_and_paced(camera, formats, payload_type, codec, rate):
    camera.speaker.formats = formats
    sound = tone(440, 1)
    times = await speak(camera, sound[:2], sound[2:7000], sound[7000:])
    heard, is_aac = list(camera.speaker.heard), codec == "aac"
    payloads = [each.payload[4 * is_aac :] for each in heard]
    samples = decode(payloads, codec, rate, b"\x14\x08" if is_aac else None)
    assert {each.payload_type for each in heard} == {payload_type}
    assert pitch_of(samples, rate) == pytest.approx(440, abs=2)
    assert (samples**2).sum() / rate == pytest.approx(0.125, rel=0.1)
    step = 1024 if is_aac else 160
    assert {signed_step(a.timestamp, b.timestamp) for a, b in pairwise(heard)} == {step}
    assert {(b.sequence - a.sequence) & 0xFFFF for a, b in pairwise(heard)} == {1}
    assert {b - a for a, b in pairwise(times)} == {step * 1_000_000 // rate}


async def test_sound_after_a_pause_is_marked_and_not_sent_in_a_burst(camera):
    times = await speak(camera, tone(440, 0.2), 40, tone(440, 0.2))
    heard = list(camera.speaker.heard)
    assert min(b - a for a, b in pairwise(times)) == 20_000
    assert [each.marker for each in heard].count(True) == 2
    assert signed_step(heard[0].timestamp, heard[-1].timestamp) * 125 == times[-1] - times[0]


@pytest.mark.parametrize("method", [b"DESCRIBE", b"SETUP"])
async def test_quirk_11_refused_require_header_is_left_out(camera, method):
    camera.refuses_require = (method,)
    assert await has_speaker(at(camera.url))
    async with open_speaker("gate", at(camera.url)) as speaker:
        await speaker.play(tone(440, 0.05))
    await until(lambda: camera.speaker.heard and camera.torn_down)


@pytest.mark.parametrize(
    ("name", "value", "cause"),
    [("speaker_path", "", "no speaker"), ("is_busy", True, "503"), ("formats", "18", "g729")],
)
async def test_refusal_names_its_cause(camera, name, value, cause):
    setattr(camera.speaker if name == "formats" else camera, name, value)
    with pytest.raises(OnvifError, match=cause):
        async with open_speaker("gate", at(camera.url)):
            pass


async def test_camera_that_plays_only_beside_its_video_hears_the_tone(camera):
    camera.wanted_tracks = [0, 1]
    async with open_speaker("gate", at(camera.url)) as speaker:
        for writer in camera.writers:
            writer.write(b"$\0\0\x0c\x80\x60" + bytes(10))
        await speaker.play(tone(400, 0.1))
        await until(lambda: len(camera.speaker.heard) == 4)
    assert pitch_of(decode(each.payload for each in camera.speaker.heard)) == 400


async def test_wrong_password_is_tried_once_and_not_shown(camera):
    with pytest.raises(OnvifUnreachableError, match="password") as raised:
        await has_speaker(at(camera.url.replace("p%40ss", "mistyped")))
    assert camera.connection_count == 1
    assert "mistyped" not in str(raised.value)


async def test_camera_that_hangs_up_ends_the_talk(camera):
    async with open_speaker("gate", at(camera.url)) as speaker, asyncio.timeout(60):
        camera.hang_up()
        with pytest.raises(OnvifUnreachableError, match="no longer"):
            await speaker.play(tone(440, 30))


@pytest.mark.parametrize(
    ("tls", "transport"), [(True, "tcp"), (False, "http"), (True, "websocket")]
)
async def test_sound_takes_the_transport_of_the_camera(tls, transport):
    fleet = SimulatedFleet(groups=[CameraGroup(source=StillSpec(width=96, height=48))])
    transports = SimulatedTransports(offered=frozenset({transport}), tls=tls)
    async with Simulator(fleet, transports=transports) as simulator:
        addresses = at(simulator.url(0), transport="auto", pins=CertificatePins())
        assert not await has_speaker(addresses)
        listener = simulator.cameras[0].speaker = SimulatedSpeaker()
        async with open_speaker("gate", addresses) as speaker:
            await speaker.play(tone(400, 0.1))
            await until(lambda: len(listener.heard) == 4)
    assert pitch_of(decode(each.payload for each in listener.heard)) == 400


@pytest.mark.needs("gstreamer")
async def test_gst_rtsp_server_hears_the_tone(tmp_path):
    heard, script = tmp_path / "heard.raw", Path(__file__).with_name("gst_speaker.py")
    server = await asyncio.create_subprocess_exec(
        "/usr/bin/python3", script, heard, stdout=asyncio.subprocess.PIPE
    )
    try:
        url = f"rtsp://127.0.0.1:{int(await server.stdout.readline())}/camera"
        addresses = at(url, within_s=60)
        assert await has_speaker(addresses)
        async with open_speaker("gate", addresses) as speaker, asyncio.timeout(60):
            while heard.stat().st_size < 8000:
                await speaker.play(tone(440, 0.1))
            samples = np.fromfile(heard, "<i2", 4000)
    finally:
        server.kill()
        await server.communicate()
    assert pitch_of(samples) == pytest.approx(440, abs=10)
