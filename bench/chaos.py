"""Tests recording and analysis while all processes but the recorder are killed and frozen.

    python -m bench.chaos --cameras 50 --frozen 60

Queue and database are frozen, including their restarted processes. The API, control and analyst
processes are killed and frozen in turn. At the end these conditions are checked:

- The stored packets equal the sent packets.
- Each window of the log is in the database once, either analysed or skipped with a reason.
- No event exists twice.
"""

import sys
import time
from dataclasses import dataclass, field

from testlib.consistency_check import check_consistency
from testlib.measurements import AnalysisRun, recording_kilocam
from testlib.report import parse_options, print_result
from testlib.running_kilocam import ENGINES, RunningKilocam

from kilocam.analysis import cache_directory
from kilocam.cameras.simulate import CameraGroup
from kilocam.cameras.simulate.demo_cameras import DemoFootage, open_outdoor
from kilocam.media.codecs import StillSpec, still_media

ROLES = ("api-0", "control-0", "analyst-0")


@dataclass(kw_only=True)
class Result(AnalysisRun):
    """Result of a run; `seconds` is the time for which each engine is frozen."""

    recovery_s: dict[str, float] = field(default_factory=dict)
    """Time from the end of each fault until everything is ready again."""


def prove(cameras: int, frozen_s: float) -> Result:
    """Run the test once."""
    result = Result(cameras=cameras, seconds=frozen_s)
    with recording_kilocam(groups=camera_groups(cameras)) as it:
        recorder = it.pid("recorder-0")
        # Playback needs a whole segment, which a new camera has only after some seconds.
        it.wait_footage(10)
        for engine in ENGINES:
            with it.frozen(engine):
                _use_for(it, frozen_s, f"{engine} frozen", result)
            _wait_recovered(it, f"{engine} frozen", result)
        for name in (*ENGINES, *ROLES):
            before = it.kill(name)
            _wait_recovered(it, f"{name} killed", result, replaced=(name, before))
        for name in ROLES:
            before = it.pid(name)
            with it.frozen(name):
                it.wait_dead(name, before)
            _wait_recovered(it, f"{name} frozen", result, replaced=(name, before))
        result.stop(it, check_consistency(it), recorder)
    return result


def camera_groups(cameras: int) -> list[CameraGroup]:
    """A tenth of the cameras show a street, the others a quiet picture."""
    footage = DemoFootage.find(cache_directory())
    street = max(1, cameras // 10)
    film = open_outdoor(footage.outdoor[0], footage)
    return [
        CameraGroup(count=street, source=film),
        CameraGroup(count=cameras - street, source=still_media(StillSpec(), cache=footage.folder)),
    ]


def _use_for(it: RunningKilocam, seconds: float, fault: str, result: Result) -> None:
    """Check every few seconds that live view and playback work."""
    end = time.monotonic() + seconds
    while time.monotonic() < end:
        for name, works in (
            ("footage", lambda: it.footage(0, 5)["coverage"] > 0.5),
            ("playback", lambda: len(it.plays(1, 12)) > 0),
            ("live", lambda: it.live(2) > 0),
        ):
            try:
                problem = "" if works() else "too little data"
            except Exception as error:  # noqa: BLE001 - any error is a result
                problem = repr(error)
            if problem:
                result.faults.append(f"{fault}: {name}: {problem}")
        time.sleep(3)


def _wait_recovered(
    it: RunningKilocam, fault: str, result: Result, *, replaced: tuple[str, int] | None = None
) -> None:
    began = time.monotonic()
    if replaced is not None:
        it.wait_replaced(*replaced, seconds=120)
    it.wait_ready(seconds=180)
    it.wait_announced(seconds=120)
    result.recovery_s[fault] = round(time.monotonic() - began, 1)


def main() -> int:
    options = parse_options(__doc__, cameras=50, frozen=(60.0, "seconds for each engine"))
    result = prove(options.cameras, options.frozen)
    return print_result(result, result.checks())


if __name__ == "__main__":
    sys.exit(main())
