"""Imports the footage of a file of questions, and runs Kilocam on a copy of the result."""

import os
import subprocess
import sys
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, replace
from datetime import datetime, timedelta
from pathlib import Path
from typing import Any
from zoneinfo import ZoneInfo

import httpx
from pydantic import AwareDatetime, BaseModel
from testlib.model_cache import added_models
from testlib.postgres import open_directory
from testlib.process_tree import ProcessTree, with_own_cpu_share
from testlib.video_import import import_video
from testlib.wall_clock import shifted_clock

from kilocam.analysis.models.manifest import STRONG_MODEL
from kilocam.cli.bench.recorder_process import wait_until
from kilocam.cli.bench.visits.imported import write_film
from kilocam.cli.bench.visits.labels import read_film_set
from kilocam.cli.bench.visits.programme import CutFilm, cut_film
from kilocam.events.kinds.model_states import DESCRIPTION_MODEL, VISION_MODEL

MODELS = DESCRIPTION_MODEL, STRONG_MODEL, VISION_MODEL
_IMPORT_TIME = timedelta(hours=1)
"""The import begins so long before `now`: Kilocam's clock never goes back behind its last run."""
_START_S, _STOP_S = 300, 90


class Clip(BaseModel):
    """The empty part of a film, and then one of its takes."""

    camera: str
    film: str
    take: int
    start: AwareDatetime
    folder: Path | None = None
    """In place of the common one. If it has the film as an MP4 file, that is imported whole."""


class Week(BaseModel):
    """The footage of a file of questions."""

    now: AwareDatetime
    timezone: str
    footage: list[Clip]

    def show(self, moment: datetime | str) -> str:
        """Day and time at the cameras."""
        moment = datetime.fromisoformat(moment) if isinstance(moment, str) else moment
        return f"{moment.astimezone(ZoneInfo(self.timezone)):%a %d %b %H:%M:%S}"


@dataclass(frozen=True, slots=True)
class Server:
    """A running Kilocam."""

    url: str
    token: str
    pid: int

    def connect(self, token: str = "") -> httpx.Client:
        """A client without a time limit; by default that of the administrator."""
        login = {"Authorization": f"Bearer {token or self.token}"}
        return httpx.Client(base_url=self.url, headers=login, timeout=None, trust_env=False)


def store_week(week: Week, films: Path, kept: Path, log: Path) -> None:
    """Fill the folder `kept` with the analysed footage, unless it has that already."""
    mark = kept / "week.json"
    if mark.exists():
        if Week.model_validate_json(mark.read_text()) != week:
            raise SystemExit(f"{kept} has other footage; choose another folder with --keep")
        return
    if (kept / "data").exists():
        raise SystemExit(f"{kept} is unfinished; delete it")
    kept.mkdir(parents=True, exist_ok=True)
    last = max(clip.start for clip in week.footage) + timedelta(minutes=2)
    with open_directory() as folder:
        now = max(week.now - _IMPORT_TIME, last)
        with _running(folder, week, now, "", log) as server, server.connect() as http:
            lines = [line for clip in week.footage for line in _import(http, week, clip, films)]
        subprocess.run(["cp", "-a", folder / "data", kept], check=True)
    (kept / "events.txt").write_text("\n".join(lines) + "\n")
    mark.write_text(week.model_dump_json())


@contextmanager
def running_week(
    week: Week, kept: Path, settings: str, log: Path, more_models: Sequence[str] = ()
) -> Iterator[Server]:
    """Kilocam at the week's `now`, on a copy of what `store_week` has stored."""
    with open_directory() as folder:
        subprocess.run(["cp", "-a", kept / "data", folder], check=True)
        with _running(folder, week, week.now, settings, log, more_models=more_models) as server:
            yield server


@contextmanager
def _running(
    folder: Path,
    week: Week,
    now: datetime,
    settings: str,
    log: Path,
    *,
    more_models: Sequence[str] = (),
) -> Iterator[Server]:
    config, data = folder / "kilocam.toml", folder / "data"
    config.write_text(f'[site]\ntimezone = "{week.timezone}"\n{settings}')
    address = data / "run" / "address"
    for name in ("address", "status.json", "nats.json"):  # copies must not share the port of NATS
        (data / "run" / name).unlink(missing_ok=True)
    up = [sys.executable, "-m", "kilocam", "up", "--config", str(config), "--data", str(data)]
    command = with_own_cpu_share([*up, "--http", "127.0.0.1:0"])
    with added_models(*MODELS, *more_models), log.open("ab") as output:
        variables = os.environ | shifted_clock(now.timestamp(), folder)
        process = subprocess.Popen(command, env=variables, stdout=subprocess.DEVNULL, stderr=output)
        try:
            wait_until(lambda: address.exists() or process.poll() is not None, _START_S, "Kilocam")
            if process.returncode is not None:
                raise SystemExit(f"Kilocam did not start; see {log}")
            ProcessTree(data, log).wait_ready(seconds=_START_S)
            token = (data / "admin-token").read_text().strip()
            yield Server(address.read_text().strip(), token, process.pid)
        finally:
            process.terminate()
            process.wait(_STOP_S)


def _import(http: httpx.Client, week: Week, clip: Clip, films: Path) -> list[str]:
    """Returns lines with the clip's labels and its events."""
    films = clip.folder or films
    if (whole := films / f"{clip.film}.mp4").exists():
        import_video(http, whole, clip.camera, clip.start.isoformat())
        return []
    film = cut_film(films, *read_film_set(films).select([clip.film]))
    film = replace(film, takes=(film.takes[clip.take],))
    empty_s = sum(e.ticks for e in film.empty) / film.track.clock_rate
    with open_directory() as folder:
        write_film(folder / "clip.mp4", film, [empty_s], 0)
        result = import_video(http, folder / "clip.mp4", clip.camera, clip.start.isoformat())
    end = clip.start + timedelta(seconds=empty_s + film.take_lengths_s[0])
    title = f"{week.show(clip.start)} {clip.camera}: {clip.film}, take {clip.take}"
    print(title, *result["notes"], file=sys.stderr)
    query = {"camera": clip.camera, "from": clip.start.isoformat(), "to": end.isoformat()}
    events = http.get("/v1/events", params=query | {"limit": "100"}).raise_for_status().json()
    return [
        f"{title}, {(end - clip.start).total_seconds():.0f} s",
        *_describe_labels(week, film, clip, clip.start + timedelta(seconds=empty_s)),
        *(_describe_event(week, each) for each in reversed(events["items"])),
    ]


def _describe_labels(week: Week, film: CutFilm, clip: Clip, start: datetime) -> Iterator[str]:
    for visit in film.labels.takes[clip.take].visits:
        kinds = " ".join([visit.kind, *visit.also, *["(optional)"] * visit.optional])
        first = week.show(start + timedelta(seconds=visit.first))
        yield f"  label  {first} {kinds}, {visit.last - visit.first:.0f} s"


def _describe_event(week: Week, event: dict[str, Any]) -> str:
    length = datetime.fromisoformat(event["end"]) - datetime.fromisoformat(event["start"])
    details = [*event["colours"], *event["tags"], *event["text"], *["still"] * event["still"]]
    return (
        f"  event  {week.show(event['start'])} {event['camera']} {event['class']} "
        f"{event['score']:.2f}, {length.total_seconds():.0f} s {' '.join(details)}"
    ).rstrip()
