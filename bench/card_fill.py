"""Tests that a network cut is filled from the cameras' SD cards, packet for packet.

    python -m bench.card_fill --cut 60

`kilocam up` records three simulated ONVIF cameras with sound; the clocks of two are minutes wrong.
A firewall drops all their packets for a while. Afterwards each stored payload is compared with what
its camera has produced. It runs in a network namespace of its own, which needs root.
"""

import asyncio
import json
import shutil
import subprocess
import sys
import tempfile
import threading
import time
import urllib.request
from collections.abc import Iterator
from contextlib import AsyncExitStack, ExitStack, contextmanager, suppress
from dataclasses import asdict, dataclass, replace
from itertools import count, islice, pairwise
from pathlib import Path
from typing import Any

import asyncpg
import av
from testlib.card_camera import payloads_of
from testlib.cluster import own_network
from testlib.process_tree import ProcessTree
from testlib.recorder_harness import wait_until
from testlib.report import Check, at_least, at_most, parse_options, print_result, within

from kilocam.cameras.simulate import CameraGroup, SimulatedFleet, Simulator
from kilocam.cameras.simulate.camera import SimulatorCamera
from kilocam.cameras.simulate.onvif import SimulatedDevice
from kilocam.cameras.simulate.onvif.recording_services import add_cards, card_of
from kilocam.core import CameraKey, format_time, now_us
from kilocam.core.data_dir import DataDir
from kilocam.core.settings import Settings
from kilocam.media.codecs import PatternSpec
from kilocam.media.rtsp import Credentials
from kilocam.recording.log import Archive
from kilocam.recording.types.late_footage import LATE_EPOCH
from kilocam.run.installation.installation import Installation

S = 1_000_000
HOST = "127.0.0.2"
LOGIN = Credentials(user="admin", password="card-password")
PATTERN = PatternSpec(seconds=14, sound=True)
"""Its length is no divisor of a minute, so footage from a wrong minute would differ."""
CAMERAS = {
    "right-clock": (PATTERN, 0.0),
    "clock-ahead": (PATTERN, 437.3),
    "clock-behind": (replace(PATTERN, b_frames=2), -301.6),
}


@dataclass(frozen=True, slots=True, kw_only=True)
class CameraResult:
    """What is stored of one camera, from its first picture to some seconds after the last gap."""

    filled_s: float
    gaps_s: float
    packets: int
    packets_from_card: int
    wrong_packets: int
    """Video and sound from the first payload on that is not the one that the camera produced."""
    time_error_ms: float
    """The largest difference between the stored and the true time of a key frame from the card."""
    longest_still_ms: float
    """In the clip that the API gives for the whole time."""
    shortest_still_ms: float
    windows_in_cut: int
    """Windows in the time of the cut that analysis has a result for."""


@contextmanager
def cameras_with_cards() -> Iterator[tuple[Simulator, list[SimulatedDevice]]]:
    """Run the cameras in a thread, which inherits the network namespace."""
    groups = [CameraGroup(source=spec) for spec, _ in CAMERAS.values()]
    simulator = Simulator(SimulatedFleet(groups=groups), host=HOST, credentials=LOGIN)
    devices = [
        SimulatedDevice(
            user=LOGIN.user, password=LOGIN.password, clock_offset_s=offset_s, host=HOST
        )
        for _, offset_s in CAMERAS.values()
    ]
    ready, ended = threading.Event(), threading.Event()

    async def serve() -> None:
        async with simulator, AsyncExitStack() as stack:
            for device, camera in zip(devices, simulator.cameras, strict=True):
                add_cards(device, [await stack.enter_async_context(card_of(device, camera, LOGIN))])
                await stack.enter_async_context(device)
            ready.set()
            await asyncio.to_thread(ended.wait)

    thread = threading.Thread(target=lambda: asyncio.run(serve()))
    thread.start()
    try:
        wait_until(ready.is_set, 120, "the simulated cameras")
        yield simulator, devices
    finally:
        ended.set()
        thread.join()


class CardInstallation(ProcessTree):
    """`kilocam up` with these cameras."""

    def __init__(self, folder: Path, config: str) -> None:
        super().__init__(folder / "data", folder / "up.log")
        self._config = folder / "kilocam.toml"
        self._config.write_text(config)
        self.installation = Installation(DataDir(self.data), Settings())

    @contextmanager
    def running(self) -> Iterator[None]:
        argv = [
            sys.executable,
            "-m",
            "kilocam",
            "up",
            "--config",
            str(self._config),
            "--data",
            str(self.data),
            "--http",
            "127.0.0.1:0",
        ]
        with self.log.open("ab") as log, subprocess.Popen(argv, stdout=log, stderr=log) as up:
            try:
                wait_until(self._answers, 180, "the API")
                self.wait_ready()
                yield
            finally:
                up.terminate()

    def get(self, path: str) -> bytes:
        url = (self.data / "run" / "address").read_text().strip()
        token = (self.data / "admin-token").read_text().strip()
        request = urllib.request.Request(url + path, headers={"Authorization": f"Bearer {token}"})
        with urllib.request.urlopen(request, timeout=60) as answer:
            return answer.read()

    def fills(self, camera: str) -> list[dict[str, Any]]:
        return json.loads(self.get(f"/v1/cameras/{camera}/card"))["fills"]

    def wait_filled(self, at_us: int) -> None:
        """Wait until the work on the gap around a moment has ended for all cameras."""
        moment = format_time(at_us)

        def is_done(camera: str) -> bool:
            around = [f for f in self.fills(camera) if f["start"] < moment < f["end"]]
            return any(fill["state"] not in ("open", "waiting") for fill in around)

        wait_until(lambda: time.sleep(0.5) or all(map(is_done, CAMERAS)), 120, "the filling")

    def wait_analysed(self, from_us: int, to_us: int) -> None:
        wanted = (to_us - from_us) // (2 * S) - 1

        def is_done() -> bool:
            time.sleep(1)
            return all(self.windows(each, from_us, to_us) >= wanted for each in CAMERAS)

        with suppress(TimeoutError):  # the result says how many there are
            wait_until(is_done, 60, "analysis")

    def windows(self, camera: str, from_us: int, to_us: int) -> int:
        async def read() -> int:
            connection = await asyncpg.connect(self.installation.database_url)
            try:
                table = await connection.fetchval(
                    "select oid::regclass::text from pg_class where relname = 'window_state'"
                )
                return await connection.fetchval(
                    f"select count(*) from {table} where camera = $1 and outcome in "
                    "('looked', 'quiet') and start between to_timestamp($2) and to_timestamp($3)",
                    camera,
                    from_us / S,
                    to_us / S,
                )
            finally:
                await connection.close()

        return asyncio.run(read())

    def _answers(self) -> bool:
        with suppress(OSError):
            return bool(self.get("/v1/cameras"))
        return False


@contextmanager
def network_cut() -> Iterator[None]:
    """Drop all packets to and from the cameras, without an answer."""
    rules = f"""table ip cut {{ chain in {{
        type filter hook input priority 0; ip daddr {HOST} drop; ip saddr {HOST} drop;
    }}
    }}"""
    subprocess.run(["nft", "-f", "-"], input=rules.encode(), check=True)
    try:
        yield
    finally:
        subprocess.run(["nft", "delete", "table", "ip", "cut"], check=True)


def _produced(camera: SimulatorCamera, first: int, track: int) -> Iterator[bytes]:
    blocks = camera.content.blocks
    for number in count(first):
        packets = blocks[number % len(blocks)].packets()
        yield from (packet[12:] for head, packet in packets if head.track == track)


def _nearest_key(camera: SimulatorCamera, wall_us: int) -> tuple[int, int]:
    """Number and true time of the key frame's block."""
    content, timeline = camera.content, camera.timeline
    number = content.next_key(content.first_due(timeline.camera_us(wall_us) - S))
    loop, index = divmod(number, len(content.blocks))
    return number, timeline.wall_us(content.loop_us(loop) + content.blocks[index].shown_us)


def compare(
    it: CardInstallation, name: str, camera: SimulatorCamera, cut: tuple[int, int], until_us: int
) -> CameraResult:
    """Compare the footage of a camera with what it has produced."""
    archive, key = Archive([it.data / "footage"], cipher=it.installation.record_cipher), _key(name)
    pieces = list(archive.pieces(key, camera.timeline.epoch_us, until_us))
    late = [each for each in pieces if each[0].epoch == LATE_EPOCH]
    from_us = next(piece.key_us for _, piece in pieces if piece.key_us)
    packets = wrong = 0
    for track in (0, 1):
        stored = payloads_of(pieces, track)
        produced = islice(_produced(camera, _nearest_key(camera, from_us)[0], track), len(stored))
        pairs = enumerate(zip(stored, produced, strict=True))
        wrong += len(stored) - next((n for n, (a, b) in pairs if a != b), len(stored))
        packets += len(stored)
    clip = it.data.parent / "clip.mp4"
    times = f"from={format_time(from_us + S)}&to={format_time(until_us)}"
    clip.write_bytes(it.get(f"/v1/cameras/{name}/clip.mp4?{times}"))
    with av.open(clip) as opened:
        shown = [float(p.pts * p.time_base) for p in opened.demux(video=0) if p.size]
    stills = [later - earlier for earlier, later in pairwise(sorted(shown))]
    errors = [abs(p.key_us - _nearest_key(camera, p.key_us)[1]) for _, p in late if p.key_us]
    return CameraResult(
        filled_s=round(sum(fill["filled_seconds"] for fill in it.fills(name)), 1),
        gaps_s=sum(gap.end_us - gap.start_us for gap in archive.gaps(key, from_us, until_us)) / S,
        packets=packets,
        packets_from_card=sum(piece.packets for _, piece in late),
        wrong_packets=wrong,
        time_error_ms=round(max(errors, default=0) / 1000, 1),
        longest_still_ms=round(max(stills) * 1000, 1),
        shortest_still_ms=round(min(stills) * 1000, 1),
        windows_in_cut=it.windows(name, *cut),
    )


def _key(name: str) -> CameraKey:
    return CameraKey("default", name)


def measure(cut_s: float, stop_s: float, *, encrypt: bool, folder: Path) -> dict[str, Any]:
    """Record, cut the network, and wait until the gap is filled and analysed."""
    with own_network(), cameras_with_cards() as (simulator, devices), ExitStack() as stack:
        login = f"//{LOGIN.user}:{LOGIN.password}@"
        config = f"[storage]\nencrypt = {str(encrypt).lower()}\n" + "".join(
            f'[[camera]]\nid = "{name}"\nurl = "{simulator.url(n).replace("//", login)}"\n'
            f'onvif_url = "{devices[n].url}"\n'
            for n, name in enumerate(CAMERAS)
        )
        it = CardInstallation(folder, config)
        stack.enter_context(it.running())
        wait_until(lambda: it.figure("onvif-0", "connected") == len(CAMERAS), 60, "ONVIF")
        time.sleep(6)
        if stop_s:
            stack.close()
            time.sleep(stop_s)
            stopped_us = now_us() - S
            stack.enter_context(it.running())
            it.wait_filled(stopped_us)
        with network_cut():
            cut_us = now_us()
            time.sleep(cut_s)
        back_us = now_us()
        it.wait_filled((cut_us + back_us) // 2)
        filled_us = now_us()
        it.wait_analysed(cut_us, back_us)
        results = {
            name: compare(it, name, camera, (cut_us, back_us), filled_us - 3 * S)
            for name, camera in zip(CAMERAS, simulator.cameras, strict=True)
        }
        verify = [sys.executable, "-m", "kilocam", "verify", "--data", str(it.data)]
        return {
            "cameras": results,
            "filled_after_s": round((filled_us - back_us) / S, 1),
            "verify_status": subprocess.run(verify, capture_output=True, check=False).returncode,
            "log_lines": len(it.lines("was filled from its card")),
            "tracebacks": len(it.lines("Traceback")),
        }


def main() -> int:
    options = parse_options(
        __doc__,
        cut=(60.0, "seconds without a network"),
        stop=(0.0, "also stop Kilocam for so many seconds, before the cut"),
        encrypt=(False, "encrypt the footage"),
    )
    folder = Path(tempfile.mkdtemp(prefix="kilocam-card-"))
    folder.chmod(0o755)  # started by root, Postgres runs as another user
    try:
        result = measure(options.cut, options.stop, encrypt=options.encrypt, folder=folder)
    except BaseException:
        with suppress(OSError):
            print((folder / "up.log").read_text()[-4000:], file=sys.stderr)
        raise
    finally:
        shutil.rmtree(folder, ignore_errors=True)
    cameras: dict[str, CameraResult] = result.pop("cameras")
    checks: list[Check] = [
        within("seconds from the end of the cut until all is filled", result["filled_after_s"], 60),
        at_most("exit status of kilocam verify", result["verify_status"], 0),
        at_least("log lines about filled gaps", result["log_lines"], len(CAMERAS)),
        at_most("tracebacks in the log", result["tracebacks"], 0),
    ]
    for name, each in cameras.items():
        checks += [
            at_least(f"{name}: seconds filled", each.filled_s, options.cut - 1),
            at_most(f"{name}: seconds of gaps", each.gaps_s, 0),
            at_most(f"{name}: wrong packets of {each.packets}", each.wrong_packets, 0),
            at_most(f"{name}: ms of error in time", each.time_error_ms, 500),
            at_most(f"{name}: ms that a picture stays in the clip", each.longest_still_ms, 200),
            at_least(f"{name}: windows analysed", each.windows_in_cut, options.cut // 2 - 1),
        ]
    return print_result({name: asdict(each) for name, each in cameras.items()}, checks)


if __name__ == "__main__":
    sys.exit(main())
