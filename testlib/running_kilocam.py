"""A whole Kilocam with its cameras, as processes that can be killed and frozen.

    with running_kilocam(cameras=6) as it:
        it.wait_ready()
        it.kill("postgres")
        it.wait_replaced("postgres", before)
        ...
    truth = it.recorded()     # after the end: what is stored against what was sent

The data directory lies where every user may enter: started by root, Postgres runs as another one.
"""

import asyncio
import json
import shutil
import signal
import subprocess
import sys
import tempfile
import time
import urllib.error
import urllib.parse
import urllib.request
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

from testlib.http_calls import urlopen
from testlib.process_tree import (
    ProcessTree,
    process_family,
    signal_processes,
    with_own_cpu_share,
)
from testlib.recorder_harness import (
    EVER,
    SimulatedCameras,
    camera_id,
    compare_in_parallel,
    gaps,
    wait_until,
)
from testlib.recorder_harness import simulated_cameras as simulated
from websockets.asyncio.client import connect

from kilocam.cameras.simulate import CameraGroup, Ledger
from kilocam.core import CameraKey, Gap
from kilocam.media.codecs import PatternSpec
from kilocam.recording.log import Archive

ENGINES = ("nats", "postgres")
PASSWORD = "the-cameras-password"
KEY_FRAMES_ONLY = '[analysis]\neffort = "minimal"\n'
"""Settings for tests that need an analyst at work, but none of its results."""
NO_OCR = "ocr = false\n"
"""A value of `each_camera`."""
POLL_S = 0.25
"""Between two requests of a wait. The API has priority over the work that a test waits for."""
_CALL_S = 20.0


@dataclass(frozen=True, slots=True)
class RecordingResult:
    """What is stored of all cameras, held against the ledger."""

    cameras: int
    connections: int
    packets: int
    differences: list[str]
    """Where what is stored is not what was sent; empty means packet for packet."""
    gaps: list[Gap]


class RunningKilocam(ProcessTree):
    """`kilocam up` and its simulated cameras."""

    def __init__(self, folder: Path, played: SimulatedCameras, names: Sequence[str] = ()) -> None:
        super().__init__(folder / "data", folder / "up.log")
        self.names = names or [f"cam{n}" for n in range(played.count)]
        self.folder = folder
        self.python = sys.executable
        self.own_cpu_share = False
        self.started_s = 0.0
        """Unix time of the last start."""
        self.output = folder / "up.out"
        self._played = played
        self._ledger: Ledger | None = None
        self._running: subprocess.Popen[bytes] | None = None

    # -- life -------------------------------------------------------------------------------

    @property
    def config(self) -> Path:
        """The configuration file."""
        return self.folder / "kilocam.toml"

    def start(self, *, extra: str = "", roles: str = "", each_camera: str = "") -> None:
        """`kilocam up` on all cameras; `extra` is added to the configuration file."""
        entries = [
            f'[[camera]]\nid = "{name}"\nurl = "{_with_login(self._played.url(n))}"\n{each_camera}'
            for n, name in enumerate(self.names)
        ]
        self.config.write_text(extra + "".join(entries))
        argv = [
            self.python,
            "-m",
            "kilocam",
            "up",
            "--config",
            str(self.config),
            "--data",
            str(self.data),
            "--http",
            "127.0.0.1:0",
            *(["--roles", roles] if roles else []),
        ]
        if self.own_cpu_share:
            argv = with_own_cpu_share(argv)
        with self.log.open("ab") as log, self.output.open("wb") as output:
            self.started_s = time.time()
            self._running = subprocess.Popen(argv, stdout=output, stderr=log)

    def stop(self, *, waits_for_footage: bool = True) -> int:
        """End the cameras first, so that what was sent is stored, then `up`; its exit status."""
        assert self._running is not None
        running, self._running = self._running, None
        try:
            self.end_cameras(waits_for_footage=waits_for_footage)
        finally:
            running.terminate()
            try:
                status = running.wait(60)
            except subprocess.TimeoutExpired:
                running.kill()
                running.wait(10)
                raise
        return status

    def kill_all(self) -> None:
        """`kill -9` of all processes at once; the cameras go on."""
        assert self._running is not None
        running, self._running = self._running, None
        signal_processes([running.pid, *process_family(running.pid)], signal.SIGKILL)
        running.wait()
        for file in (self._address, self.data / "run" / "status.json"):
            file.unlink(missing_ok=True)

    def end_cameras(self, *, waits_for_footage: bool = True) -> None:
        """Let everything that was sent arrive and be read; the ledger is whole then."""
        if self._ledger is None:
            self._ledger = self._played.stop()
            if not waits_for_footage:
                return
            with suppress(TimeoutError):
                wait_until(lambda: self.total("recorder", "recording") <= 0, 30, "cameras ended")

    @property
    def supervisor_pid(self) -> int:
        """The process of `up` itself."""
        assert self._running is not None
        return self._running.pid

    @property
    def cameras_pid(self) -> int:
        """The process of the simulator."""
        return self._played.pid

    def total(self, role: str, figure: str) -> float:
        """The sum of a figure over all processes of a role."""
        names = [name for name in self.children() if name.startswith(f"{role}-")]
        return sum(max(0.0, self.figure(name, figure)) for name in names)

    # -- waits ------------------------------------------------------------------------------

    def wait_recording(self, seconds: float = 60) -> None:
        """Until every camera is recorded."""
        wanted = self._played.count
        wait_until(lambda: self.total("recorder", "recording") >= wanted, seconds, "all recording")

    def wait_ready(self, *names: str, seconds: float = 120) -> None:
        """Until these children serve; all, and `url` is known, when none is named."""
        super().wait_ready(*names, seconds=seconds)
        if not names:
            # Where the gateway is is written once all serve, a little later on a busy machine.
            wait_until(self._address.exists, seconds, "where the gateway is")

    def wait_footage(self, last_s: float, seconds: float = 60) -> None:
        """Until the API shows footage of the first camera that is this old."""

        def is_stored() -> bool:
            found = self.get_json(f"/v1/cameras/cam0/footage?{between(last_s + 1, last_s)}")
            return bool(found["ranges"])

        wait_until(is_stored, seconds, f"{last_s:g} s of footage", every_s=POLL_S)

    def wait_announced(self, seconds: float = 60) -> None:
        """Until new windows reach the queue again."""
        mark = self.data / "announced-recorder-0.json"

        def sequence() -> int:
            with suppress(OSError, ValueError, KeyError):
                return int(json.loads(mark.read_text())["sequence"])
            return 0

        # A position is a time in microseconds, so it says how far behind the queue is.
        wait_until(
            lambda: sequence() > time.time_ns() // 1000 - 6_000_000, seconds, "windows announced"
        )

    # -- the gateway ------------------------------------------------------------------------

    @property
    def url(self) -> str:
        """Where the gateway is."""
        return self._address.read_text().strip()

    @property
    def _address(self) -> Path:
        return self.data / "run" / "address"

    @property
    def token(self) -> str:
        """The administrator's."""
        return (self.data / "admin-token").read_text().strip()

    def get(self, path: str, *, token: str = "", seconds: float = _CALL_S) -> bytes:
        """The body of a GET, as the administrator by default; raises `HTTPError` for a problem."""
        request = urllib.request.Request(
            self.url + path, headers={"Authorization": f"Bearer {token or self.token}"}
        )
        with urlopen(request, timeout=seconds) as answer:
            body: bytes = answer.read()
            return body

    def get_json(self, path: str) -> Any:
        """The same, parsed."""
        return json.loads(self.get(path))

    def post_json(self, path: str, body: dict[str, Any], *, seconds: float = 90) -> Any:
        """The answer to a POST, as the administrator."""
        request = urllib.request.Request(
            self.url + path,
            data=json.dumps(body).encode(),
            headers={"Authorization": f"Bearer {self.token}", "Content-Type": "application/json"},
        )
        with urlopen(request, timeout=seconds) as answer:
            return json.load(answer)

    def answers(self, path: str) -> bool:
        """Whether a GET succeeds now."""
        try:
            self.get(path)
        except OSError:
            return False
        return True

    def footage(self, camera: int, last_s: float) -> dict[str, Any]:
        """`GET …/footage` of the last seconds."""
        found: dict[str, Any] = self.get_json(
            f"/v1/cameras/cam{camera}/footage?{between(last_s, 0)}"
        )
        return found

    def plays(self, camera: int, last_s: float) -> bytes:
        """The first segment of a playlist of the last seconds, by its capability alone."""
        path = f"/v1/cameras/cam{camera}/hls/index.m3u8?{between(last_s, 2)}"
        lines = self.get(path).decode().splitlines()
        segment = next(line for line in lines if line and not line.startswith("#"))
        with urlopen(urllib.parse.urljoin(self.url + path, segment), timeout=_CALL_S) as answer:
            body: bytes = answer.read()
            return body

    def live(self, camera: int, parts: int = 3) -> int:
        """Bytes of so many parts of a camera's live view."""

        async def watch() -> int:
            url = self.url.replace("http", "ws", 1) + f"/v1/cameras/cam{camera}/live"
            headers = {"Authorization": f"Bearer {self.token}"}
            async with (
                asyncio.timeout(_CALL_S),
                connect(url, additional_headers=headers, compression=None) as socket,
            ):
                first = json.loads(await socket.recv())
                if "mime" not in first:
                    raise AssertionError(f"no live view: {first}")
                return sum([len(await socket.recv()) for _ in range(parts)])

        return asyncio.run(watch())

    def secrets_shown(self) -> list[str]:
        """Files and processes that show the cameras' password or the administrator's token."""
        wanted = [PASSWORD.encode(), self.token.encode()]
        files = [self.log, *(path for path in self.data.rglob("*") if path.is_file())]
        for pid in process_family(self.supervisor_pid):
            files += [Path(f"/proc/{pid}/cmdline"), Path(f"/proc/{pid}/environ")]
        found = []
        for file in files:
            if file == self.data / "admin-token":
                continue
            with suppress(OSError):  # gone meanwhile
                content = file.read_bytes()
                found += [str(file) for secret in wanted if secret in content]
        return found

    # -- the truth --------------------------------------------------------------------------

    @property
    def ledger(self) -> Ledger:
        """What was sent; after `end_cameras`."""
        assert self._ledger is not None
        return self._ledger

    def recorded(self) -> RecordingResult:
        """Stored against sent, for all cameras; after `stop`."""
        assert self._ledger is not None
        archive = Archive([self.data / "footage"])
        numbers = range(self._played.count)
        found = compare_in_parallel(self.data / "footage", self._ledger, numbers)
        between_ends = [gap for n in numbers for gap in _inner_gaps(archive, n)]
        return RecordingResult(
            self._played.count, found.connections, found.packets, found.differences, between_ends
        )


def _with_login(url: str) -> str:
    """The simulator lets everybody in; what matters is that nothing shows the login."""
    return url.replace("rtsp://", f"rtsp://viewer:{PASSWORD}@", 1)


def between(from_s_ago: float, to_s_ago: float) -> str:
    """The query of a stretch of time up to now."""
    now = datetime.now(UTC).timestamp()

    def text(ago: float) -> str:
        return datetime.fromtimestamp(now - ago, UTC).isoformat().replace("+00:00", "Z")

    return f"from={text(from_s_ago)}&to={text(to_s_ago)}"


def _inner_gaps(archive: Archive, camera: int) -> list[Gap]:
    """Gaps between the first and the last piece; before is boot, after is the end of the test."""
    pieces = archive.marks(CameraKey("default", camera_id(camera)), *EVER)
    if not pieces:
        return gaps(archive, camera)
    first = min(piece.entry.wall_us for piece in pieces)
    last = max(piece.entry.wall_us for piece in pieces)
    return [gap for gap in gaps(archive, camera) if gap.start_us >= first and gap.end_us <= last]


@contextmanager
def running_kilocam(
    cameras: int = 6,
    *,
    groups: Sequence[CameraGroup] | None = None,
    names: Sequence[str] = (),
    prepare: Callable[[Path], None] | None = None,
    extra: str = "",
    each_camera: str = "",
    roles: str = "",
    gather_s: float = 0.0,
    python: str = sys.executable,
    own_cpu_share: bool = False,
) -> Iterator[RunningKilocam]:
    """Cameras that play, and Kilocam that was just started on them.

    Args:
        cameras: How many cameras, all of them plain ones; or give `groups`.
        names: Their ids, instead of `cam0`, `cam1` and so on.
        prepare: Is handed the data directory, which exists, before anything is started.
        extra: Is added to the configuration file.
        each_camera: Is added to the entry of each camera.
        roles: Which roles run; all when none is named.
        gather_s: See `run_simulator`.
        python: Runs Kilocam; that of another checkout runs its code.
        own_cpu_share: See `with_own_cpu_share`; each of its `analyst_machines` gets one, too.
    """
    folder = Path(tempfile.mkdtemp(prefix="kilocam-test-"))
    folder.chmod(0o755)
    played = groups or [CameraGroup(count=cameras, source=PatternSpec(seconds=10))]
    try:
        with simulated(played, folder, gather_s=gather_s) as playing:
            it = RunningKilocam(folder, playing, names)
            it.python, it.own_cpu_share = python, own_cpu_share
            it.data.mkdir()
            if prepare is not None:
                prepare(it.data)
            it.start(extra=extra, each_camera=each_camera, roles=roles)
            try:
                yield it
            finally:
                if it._running is not None:
                    it.stop(waits_for_footage=False)  # it is deleted next
    finally:
        shutil.rmtree(folder, ignore_errors=True)
