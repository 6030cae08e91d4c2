"""Compares the CPU time of all processes with that of the last release, with large cameras.

    python -m bench.release_cost [--cameras 200] [--seconds 90]

Both read the same models folder, and use their own default detector. They get cameras of 1920x1080
and 4 Mbit/s, one after the other. The share `--busy` shows a street with people, the others a quiet
scene. A full machine costs the same whatever runs, so the analysed windows are compared too.
"""

import sys
import time

from bench.sub_stream import MAIN, scenes
from testlib.measurements import recording_kilocam, stage_cost_s
from testlib.released_code import compiled_release
from testlib.report import at_least, at_most, load_average, parse_options, print_result

from kilocam.cameras.simulate import CameraGroup
from kilocam.cli.bench.cpu_usage import UsageMeter


def measure(python: str, groups: list[CameraGroup], settling_s: float, seconds: float) -> dict:
    """The figures of one Kilocam that this Python runs."""
    with recording_kilocam(groups=groups, python=python) as it:
        time.sleep(settling_s)
        meter, looked = UsageMeter([it.supervisor_pid]), it.figure("analyst-0", "looked")
        time.sleep(seconds)
        usage = meter.stop()
        models = it.get_json("/v1/models")["items"]
        return {
            "percent_of_core": round(usage.cpu_percent_of_core, 1),
            "rss_mb": round(usage.rss_mb),
            "windows_analysed": it.figure("analyst-0", "looked") - looked,
            "detector": [each["name"] for each in models if each["role"] == "current"],
            "stages_s": {name: round(cost, 1) for name, cost in stage_cost_s(it).items()},
        }


def main() -> int:
    options = parse_options(__doc__, cameras=200, busy=0.03, settling=60.0, seconds=90.0)
    street, quiet = scenes(*MAIN)
    busy = max(1, round(options.cameras * options.busy))
    groups = [
        CameraGroup(count=busy, source=street),
        CameraGroup(count=options.cameras - busy, source=quiet),
    ]
    load = load_average()
    with compiled_release() as release:
        before, now = (
            measure(python, groups, options.settling, options.seconds)
            for python in (release, sys.executable)
        )

    def ratio(name: str) -> float:
        return round(now[name] / before[name], 3)

    checks = [
        at_most("CPU time, now / before", ratio("percent_of_core"), 1.1),
        at_least("analysed windows, now / before", ratio("windows_analysed"), 0.9),
    ]
    return print_result({"before": before, "now": now}, checks, load_before=load)


if __name__ == "__main__":
    sys.exit(main())
