"""Measures the CPU time that `storage.encrypt` adds to recording.

    python -m bench.encryption_cost [--cameras 100] [--seconds 30]

Two recorders, one of which encrypts, record as many simulated cameras each at the same time. They
start without database, queue and keys. Afterwards every decrypted packet is compared with the
simulator's ledger.
"""

import sys
import tempfile
import time
from contextlib import ExitStack
from pathlib import Path

from testlib.local_archive import open_local_archive
from testlib.recorder_harness import (
    RecorderProcess,
    SimulatedCameras,
    compare_with_ledger,
    recorder,
    simulated_cameras,
)
from testlib.report import at_least, at_most, parse_options, print_result

from kilocam.cameras.simulate import CameraGroup
from kilocam.cli.bench.cpu_usage import UsageMeter
from kilocam.core.data_dir import DataDir
from kilocam.core.settings import Settings
from kilocam.media.codecs import PatternSpec
from kilocam.recording.log import log_files
from kilocam.run.installation.installation import Installation

SETTLE_S = 3.0
MAX_ADDED_PERCENT = 50


def start(stack: ExitStack, folder: Path, urls: list[str], *, encrypt: bool) -> RecorderProcess:
    folder.mkdir()
    extra = "[storage]\nencrypt = true\n" if encrypt else ""
    running = stack.enter_context(recorder(folder, urls, extra=extra))
    running.wait_recording(len(urls), 180)
    return running


def stored_bytes(running: RecorderProcess) -> int:
    return sum(file.stat().st_size for file in log_files([running.footage]))


def urls_from(cameras: SimulatedCameras, first: int, count: int) -> list[str]:
    return [cameras.url(first + number) for number in range(count)]


def main() -> int:
    options = parse_options(__doc__, cameras=100, seconds=30.0)
    count = options.cameras
    group = CameraGroup(count=2 * count, source=PatternSpec())
    with tempfile.TemporaryDirectory(prefix="kilocam-bench-") as name, ExitStack() as stack:
        folder = Path(name)
        cameras = stack.enter_context(simulated_cameras([group], folder))
        encrypted = start(stack, folder / "encrypted", urls_from(cameras, 0, count), encrypt=True)
        plain = start(stack, folder / "plain", urls_from(cameras, count, count), encrypt=False)
        time.sleep(SETTLE_S)
        before = stored_bytes(encrypted)
        meters = UsageMeter([plain.pid]), UsageMeter([encrypted.pid])
        time.sleep(options.seconds)
        without, with_encryption = (meter.stop().cpu_percent_of_core for meter in meters)
        stored = stored_bytes(encrypted) - before
        ledger = cameras.stop()
        encrypted.wait_quiet()
        stack.close()
        archive = open_local_archive(Installation(DataDir(encrypted.data), Settings()))
        compared = compare_with_ledger(archive, ledger, range(count))
        readable = sum(b'"tracks"' in file.read_bytes() for file in log_files([encrypted.footage]))
    figures = {
        "cameras": count,
        "stored_mb_per_s": round(stored / options.seconds / 1e6, 2),
        "plain_cpu_percent_of_core": round(without, 2),
        "encrypted_cpu_percent_of_core": round(with_encryption, 2),
    }
    added = round(100 * (with_encryption / without - 1), 1)
    checks = [
        at_most("added CPU time, percent", added, MAX_ADDED_PERCENT),
        at_least("packets compared", compared.packets, 1),
        at_most("connections with differences", len(compared.differences), 0),
        at_most("files with plain sessions", readable, 0),
    ]
    return print_result(figures, checks)


if __name__ == "__main__":
    sys.exit(main())
