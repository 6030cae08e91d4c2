"""Copies to a real Garage or MinIO (`garage`, `minio`), which is killed again and again.

Two machines record. The store is killed while an upload runs, and started again. Then one machine
is drained, with one more kill, stopped and removed with default settings, and its disk is taken
away. All footage is read through the other one, and compared with what the cameras have sent.
"""

import shutil
import subprocess
import sys
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor

from bench.machines import footage_checks, footage_figures
from testlib.cluster import Cameras, Cluster, Machine, running_cluster
from testlib.local_archive import open_local_archive
from testlib.machine_footage import compare_footage
from testlib.recorder_harness import wait_until
from testlib.report import Check, at_least, at_most, parse_options, print_result
from testlib.s3_programs import PROGRAMS, S3Program
from testlib.s3_proxy import Answer, Request, S3Proxy, s3_proxy

from kilocam.cli.doctor_store import examine_store
from kilocam.core import now_us
from kilocam.recording.log import Archive
from kilocam.run.installation.archives import open_archive


def kilocam(machine: Machine, *words: str) -> subprocess.CompletedProcess[str]:
    argv = [sys.executable, "-m", "kilocam", *words, "--data", str(machine.data)]
    done = subprocess.run(
        argv, stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False
    )
    print("$ kilocam", *words, "\n" + done.stdout + done.stderr, file=sys.stderr)
    return done


def restart_during_upload(store: S3Program, proxy: S3Proxy, part: str, *, arrives: bool) -> None:
    """Kill the store at an upload whose key has `part`: before it arrives, or before its answer."""
    killed: list[Request] = []

    def kill(request: Request) -> None:
        if request.method == "PUT" and part in request.path and not killed:
            store.kill()
            killed.append(request)

    def lose_answer(request: Request, answer: Answer) -> Answer:
        kill(request)
        return (502, {}, b"") if request in killed else answer

    if arrives:
        proxy.change_answer = lose_answer
    else:
        proxy.answer_instead = kill
    wait_until(lambda: killed, 120, "an upload")
    proxy.answer_instead, proxy.change_answer = lambda _: None, lambda _, answer: answer
    time.sleep(2)  # longer than the client repeats a request
    store.start()


def retire(
    cluster: Cluster, stays: Machine, goes: Machine, store: S3Program, proxy: S3Proxy
) -> Iterator[Check]:
    start_s = time.monotonic()
    with ThreadPoolExecutor(1) as thread:
        draining = thread.submit(kilocam, stays, "machine", "drain", goes.name)
        restart_during_upload(store, proxy, f"/footage/{goes.name}-", arrives=False)
        drained = draining.result()
    yield at_most("drain, exit status", drained.returncode, 0)
    yield Check("drain, s", round(time.monotonic() - start_s))
    goes.stop()
    wait_until(lambda: cluster.states()[goes.name]["state"] == "away", 60, "the stop")
    removed = kilocam(stays, "machine", "remove", goes.name)
    yield at_most("remove without --force, exit status", removed.returncode, 0)
    listed = [each["machine"] for each in stays.call("GET", "/v1/retention")["machines"]]
    yield at_most("reports of the removed machine", listed.count(goes.name), 0)


def read_everything(
    stays: Machine, disks: list[Archive], cameras: Cameras, from_us: int
) -> tuple[dict[str, object], list[Check]]:
    ledger, to_us = cameras.stop(), now_us()
    wait_until(lambda: not stays.recorded(), 60, "the last packets")
    time.sleep(1)  # a recorder writes what it has received within a second
    footage = compare_footage(open_archive(stays.installation), disks, ledger)
    gaps = [b - a for each in footage.gaps.values() for a, b in each if from_us < a and b < to_us]
    lost = at_most("time without footage, s", sum(gaps) / 1e6, 0)
    return footage_figures(footage), [lost, *footage_checks(footage)]


def run(
    cluster: Cluster, store: S3Program, proxy: S3Proxy, count: int, restarts: int
) -> tuple[dict[str, object], list[Check]]:
    doctor = examine_store(store.storage)
    checks = [Check("doctor", doctor.text, "ok", doctor.ok)]
    cameras = cluster.simulate(count)
    storage = store.toml().replace(f":{proxy.store_port}", f":{proxy.port}")
    declared = cameras.declared()
    # The first machine uploads all the time; the second has the default settings.
    stays = cluster.add(
        "a", roles="recorder,control,api", settings=f'{storage}copy_every = "1s"\n{declared}'
    )
    goes = cluster.add("b", settings=storage + declared)
    cluster.wait_settled(count, machines=2)
    wait_until(cluster.states, 120, "the API")
    from_us = now_us()
    for number in range(restarts):
        part = (".kcw", "/pages/", "/machines/")[number % 3]
        restart_during_upload(store, proxy, part, arrives=number % 2 == 1)
    checks.append(at_least("bytes on b alone", cluster.states()["b"]["uncopied_bytes"], 1))
    checks += retire(cluster, stays, goes, store, proxy)
    wiped = cluster.folder / "wiped"
    shutil.move(goes.installation.footage[0], wiped)
    disks = [open_local_archive(stays.installation), Archive([wiped])]
    figures, more = read_everything(stays, disks, cameras, from_us)
    checks += more

    def waits() -> bool:
        found = stays.call("GET", "/v1/retention")
        return bool(found["object_store_problems"]) or "wait" in found["object_store"]

    wait_until(lambda: not waits(), 120, "the last copy")
    stays.stop()
    verified = kilocam(stays, "verify", "--config", str(stays.config))
    checks.append(at_most("verify, exit status", verified.returncode, 0))
    return figures, checks


def main() -> int:
    options = parse_options(__doc__, "store", cameras=6, restarts=(10, "of the store"))
    if options.store not in PROGRAMS:
        sys.exit(f"choose one of {', '.join(PROGRAMS)}")
    with running_cluster(namespaces=False) as cluster:
        store = S3Program(options.store, cluster.folder / "store")
        try:
            store.start()
            with s3_proxy(store.port) as proxy:
                proxy.handle_error = lambda *_: None  # without the store it drops connections
                figures, checks = run(cluster, store, proxy, options.cameras, options.restarts)
        finally:
            store.kill()
    return print_result(figures, checks)


if __name__ == "__main__":
    sys.exit(main())
