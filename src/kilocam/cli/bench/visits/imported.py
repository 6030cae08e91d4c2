"""Imports the films, or the footage that their cameras would send, and reads the events."""

import tempfile
from collections.abc import Callable, Mapping, Sequence
from pathlib import Path

import httpx2

from kilocam.cli.bench.cpu_usage import UsageMeter
from kilocam.cli.bench.lost_packets import camera_id
from kilocam.cli.bench.visits.event_log import EventLog
from kilocam.cli.bench.visits.labels import read_film_set
from kilocam.cli.bench.visits.line_counts import count_lines, draw_lines
from kilocam.cli.bench.visits.programme import CutFilm, Pace, cut_film, plan_takes
from kilocam.cli.bench.visits.report import VisitReport
from kilocam.cli.bench.visits.run import BenchServer, FilmRun, running_server
from kilocam.cli.bench.visits.scoring import PlayedFilm
from kilocam.client import Client
from kilocam.core import ConfigError, KilocamError, format_time, parse_time
from kilocam.media.bitstream import join_avcc
from kilocam.media.codecs import MediaTrack, Mp4Writer, Sample, rtp_picture_format

START_S = 1_700_000_000
"""Of each file."""
_IMPORT_S = 86_400.0


def measure_imported_visits(
    folder: Path,
    only: Sequence[str],
    pace: Pace,
    progress: Callable[[str], None],
    *,
    uncut: bool = False,
) -> VisitReport:
    """As `measure_visits`; with `uncut`, the films are imported as they are.

    A delay is the time from the start of a visit to that of its event.
    """
    film_set, files = read_film_set(folder), {}
    with tempfile.TemporaryDirectory(prefix="kilocam-films-") as name:
        for number, labels in enumerate(film_set.select(only)):
            film, path = (
                cut_film(folder, labels, needs_empty=not uncut),
                Path(name) / f"{number}.mp4",
            )
            if uncut:
                files[path] = write_film(path, film.uncut(), [0], 0)
                continue
            [due_s] = plan_takes([film.take_lengths_s], pace)
            length_s = due_s[-1] + film.take_lengths_s[-1] + pace.tail_s
            files[path] = write_film(path, film, due_s, length_s)
        progress("Starting Kilocam.")
        with running_server() as server:
            progress("Importing the films.")
            return import_films(server, files).report(film_set.labels)


def write_film(path: Path, film: CutFilm, due_s: Sequence[float], length_s: float) -> PlayedFilm:
    """Write `CutFilm.compose` as an MP4; the result has the times after its import."""
    footage, starts_s = film.compose(due_s, length_s)
    video, entry = footage.video, rtp_picture_format(film.track.codec, film.track.parameter_sets)
    if video is None or entry is None or video.codec not in ("h264", "h265"):
        raise ConfigError(f"film {film.labels.name}: convert it to H.264 or H.265")
    ends = [*(each.dts for each in video.samples[1:]), video.samples[0].dts + video.duration]
    with Mp4Writer(path, [MediaTrack(id=1, timescale=video.clock_rate, formats=(entry,))]) as file:
        for each, end in zip(video.samples, ends, strict=True):
            file.write(
                Sample(
                    track=1,
                    pts=each.pts,
                    dts=each.dts,
                    duration=end - each.dts,
                    key=each.key,
                    data=join_avcc(each.units),
                )
            )
    return film.played(START_S, starts_s)


def import_films(server: BenchServer, files: Mapping[Path, PlayedFilm]) -> FilmRun:
    """Import each file into the camera with its number, until it is searchable."""
    log, meter = EventLog(), UsageMeter([server.pid])
    login = {"Authorization": f"Bearer {server.token}"}
    with httpx2.Client(base_url=server.url, headers=login, timeout=_IMPORT_S) as http:
        for number, path in enumerate(files):
            with path.open("rb") as file:
                upload = _checked(
                    http.post("/v1/uploads", params={"name": path.name}, content=file)
                )
            order = {
                "files": [{"upload": upload.json()["id"], "start": format_time(START_S * 10**6)}]
            }
            _checked(http.post(f"/v1/cameras/{camera_id(number)}/imports", json=order))
        usage = meter.stop()
        query = {"from": format_time(START_S * 10**6), "limit": "100"}
        while query.get("cursor", "first"):
            page = _checked(http.get("/v1/events", params=query)).json()
            query["cursor"] = page["next_cursor"]
            for event in page["items"]:
                log.add(event, parse_time(event["start"]) / 1e6)
    played = list(files.values())
    with Client(server.url, server.token) as client:
        draw_lines(client, [each.labels for each in played])
        counts = list(count_lines(client, played))
    return FilmRun(
        played=played,
        log=log,
        since_s=START_S,
        usage=usage,
        detector=server.detector,
        counts=counts,
    )


def _checked(answer: httpx2.Response) -> httpx2.Response:
    if answer.is_error:
        raise KilocamError(f"{answer.url.path}: {answer.text}")
    return answer
