"""Plays the films to a Kilocam that records quiet cameras already."""

import asyncio
import time
from collections.abc import Sequence
from itertools import chain
from statistics import mean

from bench.curve.points import Point
from testlib.measurements import (
    bench_server,
    process_and_stage_cost_s,
    read_metrics,
    recording_fleet,
)
from testlib.running_kilocam import RunningKilocam

from kilocam.cli.bench.visits.programme import Programme
from kilocam.cli.bench.visits.run import FilmRun, RunSteps, play_programme
from kilocam.media.codecs import MediaFile

GATHER_S = 0.25
"""The quiet cameras send several frames at once, so that the simulator takes less of the cores."""
_SETTINGS = '[storage]\nmax_size = "40GB"\n'
_SAMPLE_S = 10


def measure_kilocam(
    point: Point, python: str, programme: Programme, cameras: Sequence[Sequence[MediaFile]]
) -> None:
    """Fill in the figures of a point; `cameras` are the streams of the quiet ones."""
    visited = (group.source for group in programme.fleet.groups)
    rate = sum(map(bytes_per_s, chain(visited, *cameras)))
    with recording_fleet(python, cameras, _SETTINGS, prefix="quiet", gather_s=GATHER_S) as it:
        run = asyncio.run(_play(it, point, programme, rate))
    point.add_run(run)


def bytes_per_s(film: MediaFile) -> float:
    """Of its video, without the headers of packets."""
    video = film.video
    assert video is not None
    size = sum(len(unit) for each in video.samples for unit in each.units)
    return size * video.clock_rate / video.duration


async def _play(it: RunningKilocam, point: Point, programme: Programme, rate: float) -> FilmRun:
    run, _ = await asyncio.gather(
        play_programme(bench_server(it), programme, RunSteps()),
        asyncio.to_thread(_measure_load, it, point, programme, rate),
    )
    return run


def _measure_load(it: RunningKilocam, point: Point, programme: Programme, rate: float) -> None:
    """From the end of the lead to that of the programme; `rate` is in bytes a second."""
    time.sleep(programme.lead_s)
    before, samples, began_s = process_and_stage_cost_s(it), [read_metrics(it)], time.monotonic()
    looked = it.total("analyst", "looked")
    while (elapsed_s := time.monotonic() - began_s) < programme.length_s - programme.lead_s:
        time.sleep(_SAMPLE_S)
        samples.append(read_metrics(it))
    looked_per_s = max(1, it.total("analyst", "looked") - looked) / elapsed_s
    point.check_interval_s = round((point.quiet_count + len(programme.films)) / looked_per_s, 1)
    spent = (process_and_stage_cost_s(it) - before).most_common()
    point.percent_of_core = {name: round(100 * each / elapsed_s, 1) for name, each in spent}
    point.key_frames_only_share = round(mean(each["analyse_pressed"] > 0 for each in samples), 2)
    added = samples[-1] - samples[0]
    point.dropped_pieces = round(samples[-1]["recorder_dropped_pieces_total"])
    point.stored_share = round(added["recorder_stored_bytes_total"] / elapsed_s / rate, 2)
