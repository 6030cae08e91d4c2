"""Shows on a small machine that one `kilocam up` keeps the workers of a large one busy.

    python -m bench.large_machine
    python -m bench.large_machine --shortest 0.06 --longest 0.13   # key frame and object detection

Kilocam is told that it has 32 cores and 64 GiB, and may start 30 workers. These are stand-ins: each
window takes 15 to 70 ms, as the key frame of a large camera does, but most of that is waiting. All
other processes are real, and start when the load needs them. The cameras are tiny (96x54, one
picture a second, a key frame every 2 s). Enough of them show motion that there is always work.

`busy_percent` counts only the 15 to 70 ms. If a worker needs longer, because it waits for one of
this machine's cores, the rest counts as idle. Recorders of large cameras take more CPU time than
these; OCR, speech and embeddings do not run.

That figure follows the speed of this machine, so release 0.3.0 runs in turn with this code.
"""

import sys
import tempfile
import time
from collections import Counter
from dataclasses import asdict, dataclass, field
from functools import partial
from itertools import accumulate
from pathlib import Path

import psutil
from testlib.recorder_harness import wait_until
from testlib.released_code import compiled_release
from testlib.report import at_least, at_most, not_behind, parse_options, print_result
from testlib.running_kilocam import RunningKilocam, running_kilocam
from testlib.stand_in_detector import (
    RELEASE_SETTINGS,
    SETTINGS,
    StandInWork,
    stand_in_work,
    stand_in_workers,
)
from testlib.tiny_cameras import tiny_cameras

from kilocam.cli.bench.cpu_usage import UsageMeter, busy_percent

_MACHINE = '[machine]\ncores = 32\nmemory = "64GiB"\n'


@dataclass(kw_only=True)
class Result:
    """Result of a run."""

    cameras: int
    seconds: float
    all_started_s: float = 0.0
    """From the start of `kilocam up` until each worker has had a window."""
    workers: int = 0
    busy_percent: float = 0.0
    least_busy_percent: float = 0.0
    """Of the worker that had the least work."""
    windows_per_s: float = 0.0
    recorded_cameras: int = 0
    events: int = 0
    restarts: int = 0
    percent_of_core: dict[str, float] = field(default_factory=dict)
    """CPU usage of each process; `workers` is that of all stand-ins."""
    analyst_ms_per_window: float = 0.0
    machine_percent: float = 0.0
    """CPU usage of this machine, in percent of all its cores."""


def prove(
    cameras: int,
    workers: int,
    seconds: float,
    *,
    people: float,
    moving: float,
    settling_s: float,
    wait_s: tuple[float, float],
    python: str = sys.executable,
) -> Result:
    """Run the test once."""
    result = Result(cameras=cameras, seconds=seconds)
    counts = {"people": round(cameras * people), "moving": round(cameras * moving)}
    kinds = list(accumulate(counts.values()))
    with (
        tempfile.TemporaryDirectory() as name,
        stand_in_workers(folder := Path(name), *wait_s, kinds),
    ):
        groups = tiny_cameras(folder, **counts, quiet=cameras - sum(counts.values()))
        analysis = SETTINGS if python == sys.executable else RELEASE_SETTINGS
        settings = f"{_MACHINE}{analysis}workers = {workers}\n"
        with running_kilocam(
            groups=groups, extra=settings, each_camera="ocr = false\n", python=python
        ) as it:
            started_s = time.monotonic()
            it.wait_ready(seconds=300)
            it.wait_recording(180)
            wait_until(lambda: _working(folder) >= workers, 120, f"{workers} workers")
            result.all_started_s = round(time.monotonic() - started_s, 1)
            time.sleep(settling_s)
            _measure(result, it, folder)
    return result


def _working(folder: Path) -> int:
    return sum(bool(file.stat().st_size) for file in (folder / "notes").iterdir())


def _measure(result: Result, it: RunningKilocam, folder: Path) -> None:
    names = it.children()
    analysts = {name: psutil.Process(it.pid(name)) for name in names if name.startswith("analyst-")}
    alone = {**analysts, "supervisor": psutil.Process(it.supervisor_pid)}
    meters = {name: UsageMeter([it.pid(name)]) for name in names if name not in alone}
    meters["workers"] = UsageMeter(w.pid for each in analysts.values() for w in each.children())
    meters["simulator"] = UsageMeter([it.cameras_pid])
    before = {name: _own_cpu_s(process) for name, process in alone.items()}
    from_s = time.time()
    result.machine_percent = round(busy_percent(result.seconds), 1)
    to_s = time.time()
    used = {name: meter.stop().cpu_percent_of_core for name, meter in meters.items()}
    used |= {n: 100 * (_own_cpu_s(p) - before[n]) / (to_s - from_s) for n, p in alone.items()}
    result.percent_of_core = {name: round(used[name], 1) for name in sorted(used)}
    result.recorded_cameras = int(it.total("recorder", "recording"))
    result.restarts = sum(it.child(name)["restarts"] for name in it.children())
    result.events = len(it.get_json("/v1/events?limit=500")["items"])
    _count_work(result, stand_in_work(folder), from_s, to_s)
    analyst_ms_per_s = 10 * sum(used[name] for name in analysts)
    result.analyst_ms_per_window = round(analyst_ms_per_s / result.windows_per_s, 2)


def _own_cpu_s(process: psutil.Process) -> float:
    times = process.cpu_times()
    return times.user + times.system


def _count_work(result: Result, work: list[StandInWork], from_s: float, to_s: float) -> None:
    busy: Counter[int] = Counter()
    for each in work:
        if (busy_s := min(each.due_s, to_s) - max(each.begin_s, from_s)) > 0:
            busy[each.worker] += 100 * busy_s / (to_s - from_s)
    result.workers = len(busy)
    result.busy_percent = round(busy.total() / len(busy), 1)
    result.least_busy_percent = round(min(busy.values()), 1)
    done = sum(from_s <= each.due_s < to_s for each in work)
    result.windows_per_s = round(done / (to_s - from_s), 1)


def main() -> int:
    options = parse_options(
        __doc__,
        cameras=3000,
        workers=30,
        seconds=60.0,
        people=(0.03, "share of cameras that show a person"),
        moving=(0.4, "share of cameras that show motion without an object"),
        settling=(15.0, "seconds between the start of the last worker and the measurement"),
        shortest=(0.015, "seconds for a window of the cheapest camera"),
        longest=(0.070, "and of the dearest one"),
        rounds=3,
    )
    run = partial(
        prove,
        options.cameras,
        options.workers,
        options.seconds,
        people=options.people,
        moving=options.moving,
        settling_s=options.settling,
        wait_s=(options.shortest, options.longest),
    )
    with compiled_release("0.3.0") as release:
        rounds = [(run(python=release), run()) for _ in range(options.rounds)]
    before, now = zip(*rounds, strict=True)
    busy = ([each.busy_percent for each in runs] for runs in (now, before))
    checks = [
        at_least("workers", min(each.workers for each in now), options.workers),
        not_behind("workers busy, %", *busy, goal="90", more_is_better=True),
        at_least("recorded cameras", min(each.recorded_cameras for each in now), options.cameras),
        at_least("events, counted up to 500", min(e.events for e in now), bool(options.people)),
        at_most("restarted processes", sum(each.restarts for each in now), 0),
    ]
    return print_result({"before": [*map(asdict, before)], "now": [*map(asdict, now)]}, checks)


if __name__ == "__main__":
    sys.exit(main())
