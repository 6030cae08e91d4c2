"""Several machines in network namespaces (needs root); times are those of the cameras' ledger.

failover   kills one of three machines and starts it, then cuts another off and reconnects it
join       adds a fourth machine, drains one, resumes it, and stops one
trouble    wrong clock, double name, wrong key file, cut networks, dead queue and database
manual     follows the manual from one machine with embedded engines to three

All footage is then read through a machine that has none itself, and compared with the disks.
"""

import json
import subprocess
import sys
import time
from collections import Counter
from collections.abc import Callable, Sequence
from dataclasses import dataclass

import numpy as np
from testlib.cluster import Cameras, Cluster, Machine, running_cluster
from testlib.local_archive import open_local_archive
from testlib.machine_footage import FootageResult, compare_footage
from testlib.machine_manual import follow_manual
from testlib.machine_trouble import cause_trouble
from testlib.recorder_harness import wait_until
from testlib.report import Check, at_least, at_most, parse_options, print_result

from kilocam.core import now_us
from kilocam.run.installation.archives import open_archive

_MOST_MOVED = 0.25 * 1.1


@dataclass(frozen=True, slots=True)
class Incident:
    """Something that happened to some cameras."""

    kind: str
    cameras: set[str]
    start_us: int
    end_us: int


def start_three(cluster: Cluster, count: int) -> tuple[Cameras, list[Machine]]:
    cameras = cluster.simulate(count)
    three = [
        cluster.add(name, roles="recorder,control", settings=cameras.declared()) for name in "abc"
    ]
    cluster.wait_settled(count, machines=3)
    return cameras, three


def failover(cluster: Cluster, count: int, rounds: int) -> tuple[dict[str, object], list[Check]]:
    cameras, three = start_three(cluster, count)
    incidents = []
    for number in range(rounds):
        for kind, victim in (("kill", three[number % 3]), ("cut", three[(number + 1) % 3])):
            own, start_us = victim.recorded(), now_us()
            victim.kill() if kind == "kill" else victim.cut()
            # A cut lasts until the machine has given up its connections; else TCP loses nothing.
            cluster.wait_settled(count, machines=2)
            victim.start() if kind == "kill" else victim.reconnect()
            cluster.wait_settled(count, machines=3)
            incidents.append(Incident(kind, own, start_us, now_us()))
            print(f"{kind} {victim.name}: {(now_us() - start_us) / 1e6:.0f} s", file=sys.stderr)
    footage = read_everything(cluster, cameras)
    figures, checks = dict[str, object](), list[Check]()
    for kind in ("kill", "cut"):
        lost_s = [
            missing_s(footage, camera, each)
            for each in incidents
            for camera in (each.cameras if each.kind == kind else ())
        ]
        p50, p99 = (round(float(each), 1) for each in np.percentile(lost_s, (50, 99)))
        figures[kind] = {"cameras": len(lost_s), "p50_s": p50, "p99_s": p99, "max_s": max(lost_s)}
        checks += [
            at_most(f"{kind}: time without footage, p50, s", p50, 10),
            at_most(f"{kind}: time without footage, p99, s", p99, 30),
        ]
    others = max(
        missing_s(footage, camera, each)
        for each in incidents
        for camera in footage.gaps.keys() - each.cameras
    )
    checks.append(at_most("longest gap of the other cameras, s", others, 3))
    return figures | footage_figures(footage), checks + footage_checks(footage)


def join(cluster: Cluster, count: int) -> tuple[dict[str, object], list[Check]]:
    cameras, three = start_three(cluster, count)
    api = cluster.add("api", roles="api")
    wait_until((api.data / "run" / "address").exists, 120, "the API")

    def command(*words: str) -> None:
        argv = [sys.executable, "-m", "kilocam", "machine", *words, "--server", api.url]
        environment = api.environment | {"KILOCAM_TOKEN": cluster.token}
        subprocess.run(argv, check=True, env=environment, stdout=sys.stderr)

    def owners() -> dict[str, str]:
        return {camera: each.name for each in cluster.machines for camera in each.recorded()}

    steps: Sequence[tuple[str, Callable[[], object], int]] = (
        ("join", lambda: cluster.add("d"), 4),
        ("drain", lambda: command("drain", "b"), 3),
        ("resume", lambda: command("resume", "b"), 4),
        ("stop", three[2].stop, 3),
    )
    incidents = []
    for kind, act, machines in steps:
        before, start_us = owners(), now_us()
        act()
        cluster.wait_settled(count, machines=machines)
        moved = {camera for camera, name in owners().items() if before[camera] != name}
        incidents.append(Incident(kind, moved, start_us, now_us()))
        ways = Counter(f"{before[c]} to {name}" for c, name in owners().items() if c in moved)
        print(f"{kind}: {dict(ways)}", file=sys.stderr)
    command("list")
    three[2].start()
    cluster.wait_settled(count, machines=4)
    footage = read_everything(cluster, cameras)
    checks = []
    for each in incidents:
        gap_s = max(missing_s(footage, camera, each) for camera in footage.gaps)
        share = round(len(each.cameras) / count, 3)
        checks += [
            at_most(f"{each.kind}: share of cameras that moved", share, round(_MOST_MOVED, 3)),
            Check(f"{each.kind}: longest gap of any camera, s", gap_s, "< 3", gap_s < 3),
        ]
    return footage_figures(footage), checks + footage_checks(footage)


def follow(
    cluster: Cluster, steps: Callable[[Cluster, Cameras], list[Check]], most_gap_s: float
) -> tuple[dict[str, object], list[Check]]:
    cameras = cluster.simulate(12)
    checks = steps(cluster, cameras)
    footage = read_everything(cluster, cameras)
    longest_s = max((end - start for gaps in footage.gaps.values() for start, end in gaps)) / 1e6
    checks.append(at_most("longest gap of any camera, s", longest_s, most_gap_s))
    return footage_figures(footage), checks + footage_checks(footage)


def missing_s(footage: FootageResult, camera: str, incident: Incident) -> float:
    """All time without footage from the gaps that end during an incident."""
    gaps = footage.gaps[camera]
    return sum(b - a for a, b in gaps if incident.start_us < b <= incident.end_us) / 1e6


def read_everything(cluster: Cluster, cameras: Cameras) -> FootageResult:
    recording = [each for each in cluster.machines if "recorder" in each.roles]
    reader = cluster.add("reader", roles="streams")
    ledger = cameras.stop()
    wait_until(lambda: not any(each.recorded() for each in recording), 60, "the last packets")
    time.sleep(1)  # a recorder writes what it has received within a second

    def knows_all() -> bool:
        file = reader.data / "machines.json"
        known = json.loads(file.read_text())["machines"] if file.exists() else []
        return {each["name"] for each in known} == {each.name for each in recording}

    wait_until(knows_all, 60, "the list of machines")
    disks = [open_local_archive(each.installation) for each in recording]
    return compare_footage(open_archive(reader.installation), disks, ledger)


def footage_figures(footage: FootageResult) -> dict[str, object]:
    figures = {name: getattr(footage, name) for name in footage.__slots__}
    del figures["gaps"]
    return {"footage": figures}


def footage_checks(footage: FootageResult) -> list[Check]:
    return [
        at_least("packets read", footage.packets_read, 1),
        at_most("packets read twice", footage.packets_read_twice, 0),
        at_most("packets read that were never sent", footage.packets_never_sent, 0),
        at_most("pictures stored but not readable", footage.pictures_not_readable, 0),
        at_most("longest overlap where machines change, s", footage.longest_seam_s, 1),
        at_most("pictures with a wrong time", footage.pictures_with_wrong_time, 0),
        at_most("gaps in timelines that the ledger has not", footage.false_gaps, 0),
    ]


def main() -> int:
    options = parse_options(__doc__, "what", cameras=150, rounds=(10, "of failover"))
    runs = {
        "failover": lambda cluster: failover(cluster, options.cameras, options.rounds),
        "join": lambda cluster: join(cluster, options.cameras),
        "trouble": lambda cluster: follow(cluster, cause_trouble, 30),
        "manual": lambda cluster: follow(cluster, follow_manual, 120),
    }
    if options.what not in runs:
        sys.exit(f"choose one of {', '.join(runs)}")
    with running_cluster() as cluster:
        figures, checks = runs[options.what](cluster)
    return print_result(figures, checks)


if __name__ == "__main__":
    sys.exit(main())
