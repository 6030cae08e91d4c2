"""Measures the CPU time and the memory of an import, beside `ffmpeg` decoding the same file.

    python -m bench.import_speed FOLDER FILM [--minutes 60] [--long-minutes 600]

FOLDER is that of `kilocam bench visits`. The file repeats the film's empty scene, and its takes
fill the share `--active`; no picture is encoded again. CPU time is that of all processes of
Kilocam, from the upload until the file is searchable. `ffmpeg` has one thread, which costs least.

With `--long-minutes`, a new Kilocam imports a longer file, and the peaks of memory are compared.
That takes three times the file's size on the disk.
"""

import resource
import subprocess
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor, wait
from contextlib import suppress
from dataclasses import replace
from itertools import cycle, islice
from pathlib import Path
from statistics import mean

import psutil
from testlib.report import Check, at_least, at_most, load_average, parse_options, print_result

from kilocam.cli.bench.cpu_usage import pss_mb
from kilocam.cli.bench.visits.imported import import_films, write_film
from kilocam.cli.bench.visits.labels import read_film_set
from kilocam.cli.bench.visits.programme import CutFilm, cut_film
from kilocam.cli.bench.visits.run import running_server
from kilocam.cli.bench.visits.scoring import PlayedFilm

_MEMORY_TOLERANCE = 1.05
"""A peak is a sample, and a longer run has more of them."""


def write_long_film(path: Path, film: CutFilm, length_s: float, active: float) -> PlayedFilm:
    """The takes follow each other in turn, at even distances."""
    count = max(1, round(length_s * active / mean(film.take_lengths_s)))
    labels = film.labels.model_copy(
        update={"takes": tuple(islice(cycle(film.labels.takes), count))}
    )
    film = replace(film, labels=labels, takes=tuple(islice(cycle(film.takes), count)))
    return write_film(path, film, [length_s * (n + 0.4) / count for n in range(count)], length_s)


def measure_decoding(path: Path) -> float:
    """The CPU time of `ffmpeg`."""
    before = sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2])
    command = ["ffmpeg", "-nostdin", "-v", "error", "-threads", "1", "-i", str(path)]
    subprocess.run([*command, "-f", "null", "-"], check=True)
    return round(sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2]) - before, 1)


def measure_import(path: Path, played: PlayedFilm) -> dict:
    """The figures of its visits, and the peak of the memory of all processes."""
    peak_mb = 0.0
    with running_server() as server, ThreadPoolExecutor(1) as thread:
        running = thread.submit(import_films, server, {path: played})
        while wait([running], timeout=1).not_done:
            with suppress(psutil.Error):  # a worker has just ended
                peak_mb = max(peak_mb, pss_mb([server.pid]))
    sizes = {"file_mb": round(path.stat().st_size / 1e6), "peak_mb": round(peak_mb)}
    return running.result().report("").figures() | sizes


def _check_visits(name: str, figures: dict) -> list[Check]:
    return [
        at_least(f"{name}: visits found", figures["found"], figures["visits"]),
        at_most(f"{name}: false events", figures["false_events"], 0),
    ]


def main() -> int:
    """Print the figures and their checks."""
    options = parse_options(__doc__, "folder", "film", minutes=60, long_minutes=0, active=0.03)
    folder = Path(options.folder)
    film = cut_film(folder, *read_film_set(folder).select([options.film]))
    with tempfile.TemporaryDirectory(prefix="kilocam-import-") as name:
        path = Path(name) / "film.mp4"

        def measure(minutes: int) -> dict:
            return measure_import(path, write_long_film(path, film, minutes * 60, options.active))

        first = measure(options.minutes) | {"ffmpeg_cpu_s": measure_decoding(path)}
        share = round(first["cpu_s"] / first["ffmpeg_cpu_s"], 3)
        checks = [at_most("CPU time, of that of ffmpeg", share, 0.5), *_check_visits("file", first)]
        if long := options.long_minutes and measure(options.long_minutes):
            growth = round(long["peak_mb"] / first["peak_mb"], 3)
            checks += _check_visits("long file", long)
            checks.append(at_most("its memory, of that of the first", growth, _MEMORY_TOLERANCE))
    return print_result({"file": first, "long_file": long or None}, checks, load=load_average())


if __name__ == "__main__":
    sys.exit(main())
