"""Checks the RTSP restream with real clients, and compares its CPU time with that of MediaMTX.

    micromamba create -p ../mediamtx --override-channels -c conda-forge mediamtx
    python -m bench.restream ../mediamtx/bin/mediamtx

ffmpeg, GStreamer and MediaMTX read H.264 and H.265, with and without TLS. Their pictures must equal
those that ffmpeg gets from the camera itself.

Then the clients read one camera with 4 Mbit/s, 25 pictures a second and sound, over TCP, from each
server in turn. Their cost is the CPU time above that without clients. For Kilocam this counts all
processes, with recorder and database, and also the idle time of the process `restream-0`.
"""

import asyncio
import hashlib
import json
import re
import ssl
import subprocess
import sys
import tempfile
import time
from collections.abc import AsyncIterator, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import AsyncExitStack, asynccontextmanager, contextmanager
from pathlib import Path

import httpx
import uvloop
from testlib.ports import free_ports
from testlib.recorder_harness import process, simulated_cameras, wait_until
from testlib.report import (
    Check,
    at_least,
    at_most,
    load_average,
    parse_options,
    print_result,
    within,
)
from testlib.restream_clients import (
    HEIGHT,
    WIDTH,
    PlainClient,
    count_equal,
    ffmpeg,
    gstreamer,
    hash_pictures,
    plain_client,
)
from testlib.running_kilocam import RunningKilocam, between

from kilocam.cameras.simulate import CameraGroup
from kilocam.cli.bench.cpu_usage import UsageMeter
from kilocam.core.background import in_background
from kilocam.media.codecs import PatternSpec

_CODECS = ("h264", "h265")
"""Of `cam0` and `cam1`."""
_LOOP_PICTURES = 60
_LARGE = PatternSpec(
    width=1280, height=720, fps=25, bitrate_kbps=4000, strict_cbr=True, seconds=4, sound=True
)
"""`cam2`."""
_SETTLING_S = 3


class Restream:
    """A Kilocam with both ports."""

    def __init__(self, kilocam: RunningKilocam) -> None:
        self.kilocam = kilocam
        self.ports = dict(zip(("rtsp", "rtsps"), free_ports(2), strict=True))
        self.viewer: dict[str, str] = {}

    def start(self) -> None:
        """Start it, and make a token for a viewer."""
        section = '[rtsp]\nlisten = "127.0.0.1:{rtsp}"\ntls_listen = "127.0.0.1:{rtsps}"\n'
        self.kilocam.start(extra=section.format(**self.ports), roles="recorder,control,api")
        self.kilocam.wait_ready()
        self.kilocam.wait_recording()
        self.viewer = self.kilocam.post_json("/v1/tokens", {"name": "bench", "role": "viewer"})

    def url(self, camera: int, scheme: str = "rtsp") -> str:
        """The address of a camera."""
        return f"{scheme}://any:{self.viewer['token']}@127.0.0.1:{self.ports[scheme]}/cam{camera}"

    def metric(self, name: str) -> float:
        """A metric of the restream."""
        page = self.kilocam.get("/metrics").decode()
        return float(re.findall(rf"^kilocam_restream_{name}\S* (\S+)", page, re.MULTILINE)[0])


def _film(folder: Path, codec: str) -> Path:
    file = folder / f"{codec}.mp4"
    command = (
        f"ffmpeg -v error -f lavfi -i testsrc2={WIDTH}x{HEIGHT}:r=15 -f lavfi -i sine -t 4 -g 30 "
        f"-c:v libx{codec[1:]} -preset ultrafast -tune zerolatency -flags +cgop {file}"
    )
    subprocess.run(command.split(), check=True, capture_output=True)
    return file


@contextmanager
def mediamtx(
    program: str, folder: Path, sources: dict[str, str], **defaults: str
) -> Iterator[tuple[int, str]]:
    """MediaMTX, once it reads a source for each path; gives its process and its address."""
    address, config, log = f"127.0.0.1:{free_ports(1)[0]}", folder / "mtx.yml", folder / "mtx.log"
    settings = {
        "rtspAddress": address,
        "rtspTransports": ["tcp"],
        "readTimeout": "300s",
        "pathDefaults": defaults,
        "paths": {name: {"source": url} for name, url in sources.items()},
    }
    config.write_text(json.dumps(settings | dict.fromkeys(("rtmp", "hls", "webrtc", "srt"), False)))
    with log.open("w") as out, process([program, str(config)], cwd=folder, stdout=out) as running:
        try:
            wait_until(lambda: log.read_text().count("2 tracks") >= len(sources), 30, "MediaMTX")
        except TimeoutError as error:
            error.add_note(log.read_text())
            raise
        yield running.pid, f"rtsp://{address}"


def compare_pictures(restream: Restream, cameras: list[str], program: str) -> Iterator[Check]:
    """The pictures of each client against the camera's."""
    shown = ssl.get_server_certificate(("127.0.0.1", restream.ports["rtsps"]))
    fingerprint = hashlib.sha256(ssl.PEM_cert_to_DER_cert(shown)).hexdigest()
    for number, codec in enumerate(_CODECS):
        urls = {scheme: restream.url(number, scheme) for scheme in restream.ports}
        relay = mediamtx(program, restream.kilocam.folder, urls, sourceFingerprint=fingerprint)
        with relay as (_, relayed), ThreadPoolExecutor(7) as threads:
            commands = {}
            for scheme, url in urls.items():
                commands[f"{scheme}, ffmpeg"] = ffmpeg(url)
                commands[f"{scheme}, GStreamer"] = gstreamer(url, codec)
                commands[f"{scheme}, MediaMTX"] = ffmpeg(f"{relayed}/{scheme}")
            every = [ffmpeg(cameras[number]), *commands.values()]
            own, *others = threads.map(lambda each: hash_pictures(each, 2 * _LOOP_PICTURES), every)
        for name, hashes in zip(commands, others, strict=True):
            # MediaMTX starts its own clients between key frames, so their first loop is left out.
            compared = hashes[_LOOP_PICTURES:] if "MediaMTX" in name else hashes
            equal = count_equal(compared, own[_LOOP_PICTURES:])
            yield at_least(f"equal pictures: {codec}, {name}", equal, len(compared))


@asynccontextmanager
async def _reading(url: str, count: int) -> AsyncIterator[list[PlainClient]]:
    async with AsyncExitStack() as stack:
        clients = [await stack.enter_async_context(plain_client(url)) for _ in range(count)]
        await asyncio.gather(*(client.play() for client in clients))
        for client in clients:
            await stack.enter_async_context(in_background(client.read_to_end()))
        await asyncio.sleep(_SETTLING_S)
        for client in clients:
            client.received_bytes = 0
        yield clients


async def measure_cpu(url: str, pid: int, count: int, seconds: float) -> dict[str, float]:
    """Percent of a core with this many clients, and what the slowest one got."""
    async with _reading(url, count) as clients:
        meter = UsageMeter([pid])
        await asyncio.sleep(seconds)
        usage, least = meter.stop(), min(each.received_bytes for each in clients)
    mbit = least * 8e-6 / usage.wall_s
    return {"percent": round(usage.cpu_percent_of_core, 2), "least_mbit_per_s": round(mbit, 2)}


def compare_cpu(
    restream: Restream, other: tuple[int, str], count: int, seconds: float
) -> dict[str, dict[str, float]]:
    """Both servers without clients, then each with them."""
    pid, (other_pid, other_url) = restream.kilocam.supervisor_pid, other
    wait_until(lambda: not restream.metric("streams"), 60, "no stream is read")
    time.sleep(10)  # the recorder reads a watched camera more often for so long
    meters = [UsageMeter([each]) for each in (pid, restream.kilocam.pid("restream-0"), other_pid)]
    time.sleep(seconds)
    idle, own_idle, other_idle = (round(each.stop().cpu_percent_of_core, 2) for each in meters)
    theirs = uvloop.run(measure_cpu(f"{other_url}/cam2", other_pid, count, seconds))
    ours = uvloop.run(measure_cpu(restream.url(2), pid, count, seconds))
    return {
        "Kilocam": ours | {"idle": idle, "cost": round(ours["percent"] - idle + own_idle, 2)},
        "MediaMTX": theirs | {"idle": other_idle, "cost": round(theirs["percent"] - other_idle, 2)},
    }


async def stall_and_revoke(restream: Restream) -> list[Check]:
    """One client stops reading beside another, until it is disconnected; then the token ends."""
    kilocam, url = restream.kilocam, restream.url(2)
    async with _reading(url, 1) as (other,), plain_client(url) as stalled:
        began = time.monotonic()
        await stalled.play()
        await asyncio.to_thread(wait_until, lambda: kilocam.lines("too slowly"), 120, "its end")
        stalled_s = time.monotonic() - began
        mbit = other.received_bytes * 8e-6 / stalled_s
    async with plain_client(url) as client, httpx.AsyncClient(trust_env=False) as http:
        await client.play()
        began = time.monotonic()
        await http.delete(
            f"{kilocam.url}/v1/tokens/{restream.viewer['id']}",
            headers={"Authorization": f"Bearer {kilocam.token}"},
        )
        async with asyncio.timeout(60):
            await client.read_to_end()
    return [
        Check("stalled client disconnected after, s", round(stalled_s)),
        at_least("Mbit/s of a client beside it", round(mbit, 2), 3.9),
        within("revoked token's stream ends after, s", round(time.monotonic() - began, 2), 5),
    ]


def main() -> int:
    options = parse_options(__doc__, "mediamtx", clients=50, seconds=20.0)
    program, load = str(Path(options.mediamtx).resolve()), load_average()
    with tempfile.TemporaryDirectory(prefix="kilocam-bench-") as name:
        folder = Path(name)
        folder.chmod(0o755)
        films = (*(_film(folder, codec) for codec in _CODECS), _LARGE)
        with simulated_cameras([CameraGroup(source=each) for each in films], folder) as played:
            restream = Restream(kilocam := RunningKilocam(folder, played))
            try:
                restream.start()
                checks = [*compare_pictures(restream, [played.url(0), played.url(1)], program)]
                with mediamtx(program, folder, {"cam2": played.url(2)}) as other:
                    cpu = compare_cpu(restream, other, options.clients, options.seconds)
                checks += uvloop.run(stall_and_revoke(restream))
                gaps = kilocam.get_json(f"/v1/cameras/cam2/footage?{between(90, 3)}")["gaps"]
            finally:
                kilocam.stop()
        ratio = round(cpu["Kilocam"]["cost"] / cpu["MediaMTX"]["cost"], 2)
        checks += [
            at_most("gaps in the footage meanwhile", len(gaps), 0),
            at_most("log lines with the token", len(kilocam.lines(restream.viewer["token"])), 0),
            *(
                at_least(f"Mbit/s of each client, {n}", cpu[n]["least_mbit_per_s"], 3.8)
                for n in cpu
            ),
            at_most(f"CPU of {options.clients} clients, times MediaMTX", ratio, 1),
        ]
    return print_result(cpu, checks, load=load)


if __name__ == "__main__":
    sys.exit(main())
