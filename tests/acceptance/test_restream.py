"""ffmpeg reads the restream of a whole Kilocam; `python -m bench.restream` has more clients."""

import asyncio
import re
import socket
import subprocess
from concurrent.futures import ThreadPoolExecutor
from fractions import Fraction
from itertools import takewhile

import pytest
from testlib.cluster import running_cluster
from testlib.ports import free_port
from testlib.recorder_harness import process, wait_until
from testlib.restream_clients import ffmpeg
from testlib.running_kilocam import running_kilocam
from tests.fakes.snapshot_camera import SnapshotCamera

from kilocam.cameras.simulate import CameraGroup
from kilocam.client import Client
from kilocam.media.codecs import PatternSpec

pytestmark = pytest.mark.full


def read(url: str, seconds: int = 1) -> str:
    command = ffmpeg(url, "-t", str(seconds), "-f", "framemd5")
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    assert done.returncode != 124, "the stream did not end"
    return done.stdout + done.stderr


def wait_playing(url: str, size: str = "640x360") -> None:
    wait_until(lambda: f"#dimensions 0: {size}" in read(url), 60, "pictures")


@pytest.fixture(scope="module")
def system():
    """Its port is busy at first, its footage is encrypted, and it has two recorders."""
    groups = [CameraGroup(source=PatternSpec(seconds=10, sound=True))]
    with socket.create_server(("127.0.0.1", 0)) as busy:
        address = f"127.0.0.1:{busy.getsockname()[1]}"
        extra = f'rtsp.listen = "{address}"\nstorage.encrypt = true\nmachine.recorders = 2\n'
        with running_kilocam(groups=groups, extra=extra, roles="recorder,control,api") as it:
            it.wait_ready()
            it.wait_recording()
            wait_until(lambda: it.lines("rtsp.listen: cannot listen"), 30, "the message")
            busy.close()
            token = it.post_json("/v1/tokens", {"role": "viewer"})["token"]
            base = f"rtsp://any:{token}@{address}"
            wait_playing(f"{base}/cam0")
            yield it, base
            assert it.lines(token) + it.lines("Traceback") == []


def test_sub_stream_has_sound_and_ends_with_a_mask(system):
    it, base = system
    url = it.get_json("/v1/cameras/cam0")["url"]
    it.post_json("/v1/cameras", {"id": "gate", "url": url, "detect_url": f"{url}?sub"})
    assert it.get_json("/v1/cameras/gate/streams")["restream_urls"][1].endswith("/gate/sub")
    wait_playing(f"{base}/gate/sub")
    assert "\n1, " in read(f"{base}/gate/sub")
    with ThreadPoolExecutor() as threads, Client(it.url, it.token) as api:
        playing = threads.submit(read, f"{base}/gate", 3600)
        wait_playing(f"{base}/gate")
        api.put_rule(id="gate", name="door", kind="mask", polygon=[(0, 0), (1, 0), (1, 1)])
        playing.result()
    assert "403 camera 'gate' has privacy masks" in read(f"{base}/gate")


@pytest.mark.asyncio
async def test_snapshot_address_is_refused(system):
    it, base = system
    async with SnapshotCamera().serving() as camera:
        await asyncio.to_thread(it.post_json, "/v1/cameras", {"id": "still", "url": camera.url()})
        await asyncio.to_thread(wait_until, lambda: "snapshot" in read(f"{base}/still"), 60, "415")


def test_camera_without_rtsp(system):
    it, base = system
    url = f"udp://127.0.0.1:{free_port(socket.SOCK_DGRAM)}"
    sender = "ffmpeg -nostdin -v error -re -f lavfi -i testsrc2=320x96 -c:v libx264 -g 25 -f mpegts"
    with process([*sender.split(), f"{url}?pkt_size=1316"]):
        it.post_json("/v1/cameras", {"id": "dock", "url": url})
        wait_playing(f"{base}/dock", "320x96")


def test_plays_with_a_frozen_database_and_after_killed_recorders(system):
    it, base = system
    with it.frozen("postgres"):
        assert "#dimensions" in read(f"{base}/cam0", 5)
    for name in ("recorder-0", "recorder-1"):
        it.wait_replaced(name, it.kill(name))
    wait_playing(f"{base}/cam0")


def test_video_and_sound_play_on_through_killed_recorders(system):
    it, base = system
    wait_playing(f"{base}/cam0")
    command = ffmpeg(f"{base}/cam0", "-t", "30", "-flush_packets", "1", "-f", "framemd5")
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as player:
        head = "".join(takewhile(lambda line: line.startswith("#"), player.stdout))
        for name in ("recorder-0", "recorder-1"):
            it.wait_replaced(name, it.kill(name))
        rows = [line.split(",") for line in player.stdout]
    for track, unit in re.findall(r"#tb (\d): (\S+)", head):
        assert max(int(row[2]) for row in rows if row[0] == track) * Fraction(unit) > 29
    assert {row[0] for row in rows} == {"0", "1"}


def test_camera_of_another_machine():
    address = f"127.0.0.1:{free_port()}"
    with running_cluster(namespaces=False) as cluster:
        cameras = cluster.simulate(1, PatternSpec(seconds=10)).declared()
        cluster.add("a", roles="control,api", settings=f'[rtsp]\nlisten = "{address}"\n{cameras}')
        cluster.add("b", roles="recorder")
        cluster.wait_settled(1, machines=1)
        wait_playing(f"rtsp://any:{cluster.token}@{address}/cam0")
