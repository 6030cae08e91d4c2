"""Tests recording and recovery when the disk of queue and database is full.

    python -m bench.full_disk --cameras 20 --full 60

The test needs root, because it mounts a small file system. While that is full, recording must
continue and `/readyz` must report a problem. After space is free again, analysis must be current
within a minute, without a manual restart. At the end the stored packets must equal the sent
packets, and each window must be in the database once.
"""

import shutil
import sys
import time
import urllib.error
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import dataclass, field
from pathlib import Path

from bench.chaos import camera_groups
from testlib.consistency_check import check_consistency
from testlib.measurements import AnalysisRun
from testlib.recorder_harness import wait_until
from testlib.report import at_most, parse_options, print_result
from testlib.running_kilocam import ENGINES, RunningKilocam, running_kilocam
from testlib.small_disk import filled, small_disk

from kilocam.cameras.simulate import CameraGroup
from kilocam.core import format_time, now_us

CURRENT_S = 60.0
"""Maximum time from the moment when space is free."""
_DISK_MB = 600
_RECOVERY_S = 300.0


@dataclass(kw_only=True)
class Result(AnalysisRun):
    """Result of a run; `seconds` is the time for which the disk is full."""

    noticed_s: float = 0.0
    """Time from the full disk until `/readyz` reports a problem."""
    serving_s: float = 0.0
    """Time from the freed disk until every process is ready."""
    current_s: float = 0.0
    """Time from the freed disk until footage recorded after that moment is analysed."""
    replaced: dict[str, str] = field(default_factory=dict)
    """Restarted engines, with the reasons."""


@contextmanager
def kilocam_on_small_disk(
    groups: Sequence[CameraGroup], *, roles: str = ""
) -> Iterator[RunningKilocam]:
    """A `running_kilocam` with its data directory on a small disk, but its footage elsewhere."""
    with ExitStack() as disks:

        def prepare(data: Path) -> None:
            # The folder can only be removed after the disk in it is unmounted.
            disks.callback(shutil.rmtree, data.parent, ignore_errors=True)
            disks.enter_context(small_disk(data, _DISK_MB))
            footage = data.with_name("footage")
            footage.mkdir()
            (data / "footage").symlink_to(footage)

        with running_kilocam(groups=groups, prepare=prepare, roles=roles) as it:
            yield it


def prove(cameras: int, full_s: float) -> Result:
    """Run the test once."""
    result = Result(cameras=cameras, seconds=full_s)
    with kilocam_on_small_disk(camera_groups(cameras)) as it:
        it.wait_ready(seconds=300)
        it.wait_recording()
        wait_until(lambda: _last_analysed(it), 120, "a first window analysed")
        recorder = it.pid("recorder-0")
        with filled(it.data):
            began = time.monotonic()
            wait_until(lambda: not it.answers("/readyz"), 120, "/readyz reports the full disk")
            result.noticed_s = round(time.monotonic() - began, 1)
            time.sleep(max(0.0, began + full_s - time.monotonic()))
            if it.footage(0, 5)["coverage"] < 0.5:
                result.faults.append("recording did not continue")
        _recover(it, result)
        result.stop(it, check_consistency(it), recorder)
    return result


def _recover(it: RunningKilocam, result: Result) -> None:
    began, freed = time.monotonic(), format_time(now_us())
    with _timed(result, "serving_s", began):
        # The supervisor's status file may be outdated, so ask the API.
        wait_until(lambda: it.answers("/readyz"), _RECOVERY_S, "every process serves")
    with _timed(result, "current_s", began):
        wait_until(lambda: _last_analysed(it) > freed, _RECOVERY_S, "analysis current")
    result.replaced = {name: str(it.child(name).get("reason", "")) for name in ENGINES}


@contextmanager
def _timed(result: Result, figure: str, began: float) -> Iterator[None]:
    try:
        yield
    except TimeoutError as error:
        result.faults.append(str(error))
    setattr(result, figure, round(time.monotonic() - began, 1))


def _last_analysed(it: RunningKilocam) -> str:
    """Recording time of the newest analysed footage; empty if there is none."""
    with suppress(urllib.error.URLError, OSError):
        cameras = it.get_json("/v1/analysis")["cameras"]
        return max((each["last_look"] or "" for each in cameras), default="")
    return ""


def main() -> int:
    options = parse_options(__doc__, cameras=20, full=(60.0, "seconds without free space"))
    result = prove(options.cameras, options.full)
    current = at_most("analysis current after, s", result.current_s, CURRENT_S)
    return print_result(result, [*result.checks(), current])


if __name__ == "__main__":
    sys.exit(main())
