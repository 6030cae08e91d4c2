"""Measures recording, analysis and the delay of events with many cameras on one machine.

    python -m bench.capacity --cameras 200 --seconds 120

Two cores are full with these options:

    --cameras 2000 --busy 0.03 --settling 60

The test runs `kilocam up` with its queue and database next to simulated cameras (640x360, 15 fps,
256 kbit/s, key frame every 2 s). Half of them have a strictly constant bit rate. At any time, the
share `--busy` of the cameras shows a street with people. Half of this share are cameras that always
show people. The other half comes from twice as many cameras, which alternate: 12 s without people,
12 s with people. The remaining cameras show the empty street with sensor noise.

Real cameras send on their own CPUs, but the simulator takes this machine's. With `--gather`
it takes less, and the wait of its frames counts as latency.

Latency is the time from the first packet of the picture that first shows the object (by the ledger)
until a client of `/v1/events/stream` receives the event. `appear` uses the times known from the
footage, `event` the start of the event.

If time is short, the analysis leaves windows out, and catches up on them within an hour. An event
is of this kind if a newer window of its camera was analysed before its own. Such events are late by
design, so `catch_up` gives their number and latency apart from the others.
"""

import os
import sys
import time
from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from itertools import pairwise

import psutil
from bench.machine_speed import key_frame_ms
from testlib.consistency_check import StoredWindow, check_consistency, longest_pauses_s
from testlib.ledger_queries import find_shown_picture
from testlib.measurements import (
    AnalysisRun,
    EventListener,
    ReportedEvent,
    meters,
    recording_kilocam,
    stage_cost_s,
)
from testlib.people_scenes import (
    END_S,
    CameraMix,
    CatchUpWindows,
    events_per_minute,
    match_appearances,
    percentiles,
)
from testlib.report import at_most, parse_options, print_result, within
from testlib.running_kilocam import RunningKilocam

from kilocam.cli.bench.cpu_usage import UsageMeter, busy_percent
from kilocam.core.units import MINUTE_US

PAUSE_S = 10.0
_SETTLING_S = 30.0
_OLD_US = 10_000_000


@dataclass(kw_only=True)
class Result(AnalysisRun):
    """Result of a run."""

    reported: int = 0
    """Number of events of people that a client received."""
    event_s: dict[str, float] = field(default_factory=dict)
    """Latency from the picture with which an event begins, without the events of catch-up."""
    catch_up_events: int = 0
    """Number of the reported events that catch-up found."""
    catch_up_s: dict[str, float] = field(default_factory=dict)
    appearances: int = 0
    missed: int = 0
    """Number of appearances without an event within 12 s."""
    appear_s: dict[str, float] = field(default_factory=dict)
    events_per_minute: float = 0.0
    """Events of people per minute, for a camera that always shows people."""
    percent_of_core: dict[str, float] = field(default_factory=dict)
    stage_percent: dict[str, float] = field(default_factory=dict)
    """CPU usage of each analysis stage, in percent of one core."""
    analyses_per_s: dict[str, float] = field(default_factory=dict)
    """Analyses per second by kind of camera, and of old windows."""
    by_minute: list[dict[str, float]] = field(default_factory=list)
    """For each minute: analyses per second, the longest time without analysis of any camera and its
    median over all cameras, the longest time without any analysis, and the CPU usage of each
    process in percent of one core."""
    machine_percent: float = 0.0
    """CPU usage of the whole machine, including time taken by the host, in percent of one core."""
    stolen_percent: float = 0.0
    """Time that the host gave to other machines while a process was waiting, in percent of one
    core."""
    key_frame_ms: list[float] = field(default_factory=list)
    """Decoding time of a key frame before and after the run, without other load
    (`machine_speed.py`)."""
    status: list[str] = field(default_factory=list)
    """Status texts of the analysts in `kilocam status` at the end."""


def prove(
    cameras: int,
    seconds: float,
    busy_share: float = 0.1,
    settling_s: float = _SETTLING_S,
    gather_s: float = 0.0,
) -> Result:
    """Run the test once."""
    result = Result(cameras=cameras, seconds=seconds)
    result.key_frame_ms.append(key_frame_ms())
    mix = CameraMix.of(cameras, busy_share)
    with recording_kilocam(groups=mix.groups(), gather_s=gather_s) as it:
        recorder = it.pid("recorder-0")
        with EventListener(it) as listener:
            time.sleep(settling_s)
            from_us, used, before = time.time_ns() // 1000, meters(it), stage_cost_s(it)
            stolen_s = psutil.cpu_times().steal
            minutes, left_s = [], seconds
            while left_s > 0:
                processes, length_s = meters(it), min(60.0, left_s)
                busy = busy_percent(length_s) * (os.cpu_count() or 1)
                minutes.append((length_s * busy, _shares(processes)))
                left_s -= length_s
            result.machine_percent = round(sum(busy for busy, _ in minutes) / seconds, 1)
            stolen_s = psutil.cpu_times().steal - stolen_s
            result.stolen_percent = round(stolen_s / seconds * 100, 1)
            to_us = time.time_ns() // 1000
            result.status = [
                it.child(name)["says"] for name in it.children() if name.startswith("analyst-")
            ]
            result.percent_of_core = _shares(used)
            result.stage_percent = {
                name: round((cost_s - before.get(name, 0)) / seconds * 100, 1)
                for name, cost_s in stage_cost_s(it).items()
            }
            report = check_consistency(it)
            events = listener.events()
        period = from_us, to_us
        # The street also has parked cars and signs when there are no people.
        events = [each for each in events if each.label == "person"]
        _evaluate_delays(result, it, events, mix, period, CatchUpWindows(report.stored))
        result.analyses_per_s = _analyses_per_s(report.stored, mix, period)
        result.by_minute = _by_minute(report.stored, cameras, period)
        for figures, (_, shares) in zip(result.by_minute, minutes, strict=False):
            figures.update(shares)
        result.stop(it, report, recorder, period)
    result.key_frame_ms.append(key_frame_ms())
    return result


def _shares(used: Mapping[str, UsageMeter]) -> dict[str, float]:
    return {name: round(each.stop().cpu_percent_of_core, 1) for name, each in used.items()}


def _evaluate_delays(
    result: Result,
    it: RunningKilocam,
    events: Sequence[ReportedEvent],
    mix: CameraMix,
    period: tuple[int, int],
    catch_up: CatchUpWindows,
) -> None:
    from_us, to_us = period
    numbers = mix.numbers()
    counted = [each for each in events if from_us <= each.start_us < to_us - END_S * 1e6]
    result.reported = len(counted)
    live, late = [], []
    for each in counted:
        # The log's clock may be slightly behind the camera's clock.
        shown = find_shown_picture(it.ledger, int(each.camera[3:]), each.start_us + 1000)
        if shown is not None:
            delays = late if catch_up.contains(each.camera, each.start_us + 1000) else live
            delays.append((each.received_us - shown.taken_us) / 1e6)
    result.event_s = percentiles(live)
    result.catch_up_events, result.catch_up_s = len(late), percentiles(late)
    found = match_appearances(it.ledger, events, numbers["appearing"], period)
    result.appearances, result.missed = found.appearances, found.missed
    result.appear_s = percentiles(found.delays_s)
    result.events_per_minute = events_per_minute(events, numbers["always"], period)
    wrong = {each.camera for each in counted} & {f"cam{n}" for n in numbers["still"]}
    if wrong:
        result.faults.append(f"people at cameras that show none: {sorted(wrong)[:5]}")


def _analyses_per_s(
    windows: Sequence[StoredWindow], mix: CameraMix, period: tuple[int, int]
) -> dict[str, float]:
    from_us, to_us = period
    kinds = {f"cam{n}": kind for kind, some in mix.numbers().items() for n in some}
    analyses = Counter(
        "caught up" if row.analysed_us - row.start_us > _OLD_US else kinds[row.camera]
        for row in windows
        if row.analysed_us is not None and from_us <= row.analysed_us < to_us
    )
    seconds = (to_us - from_us) / 1e6
    return {kind: round(count / seconds, 1) for kind, count in sorted(analyses.items())}


def _by_minute(
    windows: Sequence[StoredWindow], cameras: int, period: tuple[int, int]
) -> list[dict[str, float]]:
    """Figures for each minute, which show whether a run was slow throughout or only once."""
    from_us, to_us = period
    minutes = []
    for start_us in range(from_us, to_us - MINUTE_US + 1, MINUTE_US):
        end_us = start_us + MINUTE_US
        times = sorted(
            r.analysed_us for r in windows if r.analysed_us and start_us <= r.analysed_us < end_us
        )
        pauses = percentiles(longest_pauses_s(windows, cameras, start_us, end_us))
        idle_us = max((b - a for a, b in pairwise(times)), default=MINUTE_US)
        minutes.append(
            {
                "analyses_per_s": round(len(times) / 60, 1),
                "longest_pause_s": pauses["max"],
                "median_pause_s": pauses["p50"],
                "idle_s": round(idle_us / 1e6, 2),
            }
        )
    return minutes


def main() -> int:
    options = parse_options(
        __doc__,
        cameras=200,
        seconds=120.0,
        busy=(0.1, "share of cameras with people, at any time"),
        latency=(5.0, "limit in seconds for p95 of appearances and of events"),
        late=(900.0, "limit in seconds for p95 of the events that catch-up finds"),
        missed=(0.0, "limit for the share of missed appearances"),
        settling=(_SETTLING_S, "seconds before the measurement"),
        gather=(0.0, "seconds for which a simulated camera collects frames to send together"),
    )
    result = prove(options.cameras, options.seconds, options.busy, options.settling, options.gather)
    checks = [
        *result.checks(),
        at_most("longest pause of a camera, s", result.longest_pause_s, PAUSE_S),
        within("appearance to event, p95 s", result.appear_s["p95"], options.latency),
        within("event's first picture to event, p95 s", result.event_s["p95"], options.latency),
        at_most(
            f"the same for {result.catch_up_events} events of catch-up, p95 s",
            result.catch_up_s["p95"],
            options.late,
        ),
        at_most(
            f"missed of {result.appearances} appearances",
            result.missed,
            int(result.appearances * options.missed),
        ),
    ]
    return print_result(result, checks)


if __name__ == "__main__":
    sys.exit(main())
