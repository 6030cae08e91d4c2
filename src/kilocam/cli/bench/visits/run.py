"""Starts a Kilocam of its own, plays the films to it as cameras, and follows its events."""

import asyncio
import os
import subprocess
import sys
import tempfile
import time
from collections.abc import Awaitable, Callable, Iterator, Sequence
from contextlib import AsyncExitStack, contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path

from kilocam.cameras.simulate import Simulator
from kilocam.cli.bench.cpu_usage import ProcessUsage, UsageMeter
from kilocam.cli.bench.lost_packets import camera_id
from kilocam.cli.bench.recorder_process import process, wait_until
from kilocam.cli.bench.visits.event_log import EventLog
from kilocam.cli.bench.visits.labels import read_film_set
from kilocam.cli.bench.visits.line_counts import LineCount, count_lines, draw_lines
from kilocam.cli.bench.visits.programme import CutFilm, Pace, Programme, cut_film
from kilocam.cli.bench.visits.report import VisitReport
from kilocam.cli.bench.visits.scoring import PlayedFilm, ReceivedEvent, score_visits
from kilocam.client import ApiError, AsyncClient, Client
from kilocam.core import KilocamError
from kilocam.core.data_dir import DataDir

_START_S = 900.0
"""The first start downloads models."""
_OWN_VARIABLES = ("KILOCAM_CACHE", "KILOCAM_BUILT_IN_CACHE", "KILOCAM_ANALYSIS__")
"""Other settings of the environment could name the database of a real installation."""


@dataclass(frozen=True, slots=True)
class BenchServer:
    """A temporary Kilocam."""

    pid: int
    url: str
    token: str
    detector: str


@dataclass(frozen=True, slots=True, kw_only=True)
class FilmRun:
    """What was played, and what Kilocam made of it."""

    played: Sequence[PlayedFilm]
    log: EventLog
    since_s: float
    """The end of the lead."""
    usage: ProcessUsage
    detector: str
    counts: Sequence[LineCount] = ()

    def events(self) -> list[ReceivedEvent]:
        """The last version of each event, with the name of its film."""
        names = {camera_id(n): film.labels.name for n, film in enumerate(self.played)}
        return self.log.events(names)

    def report(self, labels: str) -> VisitReport:
        """Score the visits; `labels` says who made theirs."""
        return VisitReport(
            score=score_visits(self.played, self.events(), since_s=self.since_s),
            labels=labels,
            detector=self.detector,
            film_count=len(self.played),
            seconds=self.usage.wall_s,
            cpu_s=self.usage.cpu_s,
            counts=self.counts,
        )


async def _do_nothing(_client: AsyncClient) -> None:
    return None


@dataclass(frozen=True, slots=True, kw_only=True)
class RunSteps:
    """Further calls of the API, whose CPU time is not measured."""

    before_cameras: Callable[[AsyncClient], Awaitable[None]] = _do_nothing
    with_cameras: Callable[[AsyncClient], Awaitable[None]] = _do_nothing
    at_end: Callable[[AsyncClient], Awaitable[None]] = _do_nothing


def measure_visits(
    folder: Path,
    only: Sequence[str],
    pace: Pace,
    progress: Callable[[str], None],
    *,
    uncut: bool = False,
) -> VisitReport:
    """Play the films of a folder, or those that `only` names; with `uncut`, each as one take.

    Raises:
        ConfigError: labels or films are faulty.
        KilocamError: Kilocam does not start, or stops answering.
    """
    film_set = read_film_set(folder)
    films = [cut_film(folder, film) for film in film_set.select(only)]
    if uncut:
        films = [each.uncut() for each in films]
    return play_films(films, pace, progress, RunSteps()).report(film_set.labels)


def play_films(
    films: Sequence[CutFilm], pace: Pace, progress: Callable[[str], None], steps: RunSteps
) -> FilmRun:
    """Play each film as the camera with its number.

    Raises:
        KilocamError: Kilocam does not start, or stops answering.
    """
    programme = Programme.compose(films, pace)
    progress("Starting Kilocam.")
    with running_server() as server:
        asyncio.run(_run_step(server, steps.before_cameras))
        progress(f"Playing the films for {programme.length_s:.0f} s.")
        return asyncio.run(play_programme(server, programme, steps))


async def _run_step(server: BenchServer, step: Callable[[AsyncClient], Awaitable[None]]) -> None:
    async with AsyncClient(server.url, server.token) as client:
        await step(client)


async def play_programme(server: BenchServer, programme: Programme, steps: RunSteps) -> FilmRun:
    """Add the cameras of the films to a running Kilocam, and follow its events to their end."""
    log, simulator = EventLog(), Simulator(programme.fleet)
    async with (
        AsyncClient(server.url, server.token) as client,
        simulator,
        AsyncExitStack() as stack,
    ):
        blocking = stack.enter_context(Client(server.url, server.token))
        count, cameras = len(programme.films), simulator.cameras
        epochs_s = [camera.timeline.epoch_us / 1e6 for camera in cameras[:count]]
        since_s = min(epochs_s) + programme.lead_s
        cursor = (await client.poll_events(wait=0))["after"]
        for number in range(count):
            sub = simulator.url(count + number) if cameras[count:] else ""
            await client.add_camera(id=camera_id(number), url=simulator.url(number), detect_url=sub)
        await asyncio.to_thread(draw_lines, blocking, [each.labels for each in programme.films])
        await steps.with_cameras(client)
        cursor = await _follow(client, cursor, log, until_s=since_s)
        meter = UsageMeter([server.pid])
        await _follow(client, cursor, log, until_s=max(epochs_s) + programme.length_s)
        usage = meter.stop()
        await steps.at_end(client)
        played = programme.played(epochs_s)
        counts = await asyncio.to_thread(list, count_lines(blocking, played))
    return FilmRun(
        played=played,
        log=log,
        since_s=since_s,
        usage=usage,
        detector=server.detector,
        counts=counts,
    )


async def _follow(client: AsyncClient, cursor: str, log: EventLog, until_s: float) -> str:
    while (left_s := until_s - time.time()) > 0:
        changes = await client.poll_events(after=cursor, wait=round(min(left_s + 0.01, 10), 2))
        cursor = changes["after"]
        for event in changes["items"]:
            log.add(event, time.time())
    return cursor


@contextmanager
def running_server() -> Iterator[BenchServer]:
    """`kilocam up` without cameras in a temporary folder, once it has a detector."""
    environment = {
        name: value
        for name, value in os.environ.items()
        if not name.upper().startswith("KILOCAM_") or name.upper().startswith(_OWN_VARIABLES)
    }
    os.environ["no_proxy"] = "*"  # a proxy cannot reach this machine's loopback interface
    with tempfile.TemporaryDirectory(prefix="kilocam-visits-") as name:
        folder = Path(name)
        folder.chmod(0o755)  # started by root, Postgres runs as another user
        config, data, messages = folder / "kilocam.toml", DataDir(folder / "data"), folder / "log"
        config.touch()
        argv = [
            sys.executable,
            "-m",
            "kilocam",
            "up",
            "--config",
            str(config),
            "--data",
            str(data.root),
            "--http",
            "127.0.0.1:0",
        ]
        with (
            messages.open("wb") as log,
            process(argv, stdout=subprocess.DEVNULL, stderr=log, env=environment) as running,
        ):
            try:
                server = wait_until(lambda: _find_server(running, data), _START_S, "a detector")
            except (ChildProcessError, TimeoutError) as error:
                last_lines = "\n".join(messages.read_text(errors="replace").splitlines()[-5:])
                raise KilocamError(f"Kilocam did not start ({error}):\n{last_lines}") from None
            yield server


def _find_server(running: subprocess.Popen[bytes], data: DataDir) -> BenchServer | None:
    if running.poll() is not None:
        raise ChildProcessError("kilocam up has ended")
    with suppress(OSError, ApiError):
        url, token = data.api_address.read_text().strip(), data.admin_token.read_text().strip()
        with Client(url, token) as client:
            for model in client.list_models()["items"]:
                if model["role"] == "current":
                    return BenchServer(running.pid, url, token, model["name"])
    time.sleep(0.5)  # below the API's rate limit
    return None
