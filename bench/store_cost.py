"""Measures what copying to an object store adds to the CPU time of recording.

    python -m bench.store_cost

Three Kilocams record the same simulated cameras at the same time: without a store, with one, and
with one and `copy_every = "10s"`. The cameras are those of `kilocam bench record`. All processes of
each Kilocam count; the store itself, a SeaweedFS on loopback, does not. The measurement begins and
ends when a file is sealed, so it has as many bytes copied as recorded.

The exit status is 1 if copying adds more than a third with the default `copy_every`. Tails upload
all footage a second time; their cost is printed without a limit.
"""

import json
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing
from functools import partial
from pathlib import Path

from testlib.report import Check, at_least, at_most, load_average, parse_options, print_checks
from testlib.s3 import S3Server

from kilocam.cli.bench.cpu_usage import ProcessUsage, UsageMeter
from kilocam.cli.bench.record import run_cameras
from kilocam.cli.bench.recorder_process import RecorderProcess, recorder, wait_until
from kilocam.recording.log import list_names

_PLAIN, _SEALED, _TAILS = "without a store", "with a store", "with a store and tails every 10 s"
_FILE_S = 900.0
_LIMIT_PERCENT = 33.3


def _copied(running: RecorderProcess) -> float:
    children = json.loads((running.data / "run" / "status.json").read_text())["children"]
    stores = (child for child in children if child["role"] == "store")
    return float(sum(child["figures"].get("copied_bytes", 0) for child in stores))


def _settings(server: S3Server, name: str) -> str:
    if name == _PLAIN:
        return ""
    tails = 'copy_every = "10s"' if name == _TAILS else ""
    return (
        f'[storage]\ncold = "{server.url()}"\ncold_access_key = "{server.access_key}"\n'
        f'cold_secret_key = "{server.secret_key}"\n{tails}\n'
    )


def _measure(running: RecorderProcess, files: int) -> tuple[ProcessUsage, float]:
    """The usage and the copied bytes from one sealed file to a later one."""

    def sealed() -> int:
        return sum(name.sealed for name in list_names(running.footage))

    first = sealed() + 1
    wait_until(lambda: sealed() >= first, _FILE_S, "a sealed file")
    before, meter = _copied(running), UsageMeter([running.process.pid])
    wait_until(lambda: sealed() >= first + files, _FILE_S * files, f"{files} sealed files")
    return meter.stop(), _copied(running) - before


def main() -> int:
    options = parse_options(__doc__, cameras=400, files=(3, "files of 256 MiB to measure over"))
    with tempfile.TemporaryDirectory(prefix="kilocam-bench-") as temporary, ExitStack() as stack:
        folder, runs = Path(temporary), dict[str, RecorderProcess]()
        server = stack.enter_context(closing(S3Server(folder / "s3")))
        server.start()
        _, url = stack.enter_context(run_cameras(options.cameras, folder / "ledger.jsonl"))
        urls = [f"{url}/{number}" for number in range(options.cameras)]
        for number, name in enumerate((_PLAIN, _SEALED, _TAILS)):
            (folder / str(number)).mkdir()
            started = recorder(folder / str(number), urls, extra=_settings(server, name))
            runs[name] = stack.enter_context(started)
        for running in runs.values():
            running.wait_recording(options.cameras, 180)
        with ThreadPoolExecutor(len(runs)) as pool:
            measured = pool.map(partial(_measure, files=options.files), runs.values())
            results = dict(zip(runs, measured, strict=True))
    plain = results[_PLAIN][0]
    checks = [Check("seconds", round(plain.wall_s)), Check("load", load_average())]
    for name, (usage, copied) in results.items():
        checks.append(Check(f"{name}: % of a core", round(usage.cpu_percent_of_core, 2)))
        checks.append(Check(f"{name}: memory, MB", round(usage.rss_mb)))
        if name != _PLAIN:
            added = round(100 * (usage.cpu_percent_of_core / plain.cpu_percent_of_core - 1), 1)
            checks.append(at_least(f"{name}: copied, MiB", int(copied) >> 20, 256 * options.files))
            label = f"{name}: added, %"
            checks.append(
                at_most(label, added, _LIMIT_PERCENT) if name == _SEALED else Check(label, added)
            )
    return print_checks(checks)


if __name__ == "__main__":
    sys.exit(main())
