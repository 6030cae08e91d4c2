"""The steps of `python -m bench.machines trouble`; each returns when recording is whole again."""

import signal
import time
from collections.abc import Iterator
from contextlib import suppress

from testlib.cluster import Cameras, Cluster, Machine
from testlib.process_tree import process_family, signal_processes
from testlib.recorder_harness import wait_until
from testlib.report import Check

from kilocam.cli.api_client import ServerError

_QUEUE_AWAY_S = 12
"""Longer than a lease."""


def cause_trouble(cluster: Cluster, cameras: Cameras) -> list[Check]:
    a = cluster.add("a", roles="recorder,control,api", settings=cameras.declared())
    b = cluster.add("b", roles="recorder,control", clock_ahead_s=300)
    c = cluster.add("c", machine={"recorders": 2}, clock_ahead_s=-240)
    cluster.wait_settled(cameras.count, machines=3)
    return [
        _shown(a, "the clock of machine b is 300 s ahead"),
        _shown(a, "the clock of machine c is 240 s behind"),
        *_refuse_machines(cluster, a),
        *_cut_networks(cluster, cameras.count, a, b, c),
        *_end_engines(cluster, cameras.count, a, b),
    ]


def _shown(api: Machine, text: str) -> Check:
    """Wait until the API and the log have a problem."""

    def is_shown() -> bool:
        with suppress(ServerError):
            found = api.call("GET", "/v1/machines")
            lines = [*found["problems"], *(p for each in found["items"] for p in each["problems"])]
            return any(text in line for line in lines) and bool(api.lines(text))
        return False

    return Check(f"in API and log: {text}", wait_until(is_shown, 90, text))


def _refuse_machines(cluster: Cluster, a: Machine) -> Iterator[Check]:
    before = [each.recorded() for each in cluster.machines]
    twin = cluster.add("b")
    stranger = cluster.add("stranger", roles="recorder,control", start=False)
    (stranger.data / "keys.json").unlink()
    stranger.start()
    yield _shown(a, "two machines have the name b")
    yield _shown(a, "machine stranger has another key file")
    wait_until(lambda: "key file" in stranger.child("control-0").get("says", ""), 60, "refusal")
    is_same = [each.recorded() for each in cluster.machines] == [*before, set(), set()]
    yield Check("the refused machines get no cameras", is_same, "True", is_same)
    for each in (twin, stranger):
        each.stop()
        cluster.machines.remove(each)
    a.kill("api-0")  # its successor has to log in to the database
    wait_until(lambda: _answers(a, "/v1/cameras"), 90, "the database's old login")
    wait_until(lambda: cluster.states()["stranger"]["state"] == "away", 60, "the stop")
    a.call("DELETE", "/v1/machines/stranger")
    yield Check("the machines after the removal", sorted(cluster.states()))


def _answers(api: Machine, path: str) -> bool:
    with suppress(ServerError):
        return bool(api.call("GET", path))
    return False


def _cut_networks(
    cluster: Cluster, count: int, a: Machine, b: Machine, c: Machine
) -> Iterator[Check]:
    c.cut(a.address, cluster.camera_address)
    yield _shown(a, "machine a cannot read the footage of c")
    yield _shown(a, "machine c gets no packets")
    wait_until(lambda: len(a.recorded() | b.recorded()) == count, 60, "cameras taken over")
    c.reconnect()
    cluster.wait_settled(count, machines=3)
    own = b.recorded()
    b.cut(cluster.engine_address)
    yield _shown(a, "machine b does not answer")
    wait_until(lambda: len(a.recorded() | c.recorded()) == count, 60, "cameras taken over")
    goes_on = b.recorded() == own
    yield Check("a machine without the queue goes on recording", goes_on, "True", goes_on)
    b.reconnect()
    cluster.wait_settled(count, machines=3)


def _end_engines(cluster: Cluster, count: int, a: Machine, b: Machine) -> Iterator[Check]:
    assert cluster.nats is not None
    assert cluster.postgres is not None
    before, moves = [each.recorded() for each in cluster.machines], _moves(cluster)
    cluster.nats.kill()
    time.sleep(_QUEUE_AWAY_S)
    cluster.start_nats()
    wait_until(lambda: not a.call("GET", "/v1/machines")["problems"], 60, "the queue")
    time.sleep(_QUEUE_AWAY_S)
    is_same = ([each.recorded() for each in cluster.machines], _moves(cluster)) == (before, moves)
    yield Check("no camera moves while the queue restarts", is_same, "True", is_same)
    database = process_family(cluster.postgres.pid)
    signal_processes(database, signal.SIGSTOP)
    try:
        b.kill()
        cluster.wait_settled(count, machines=2)
        b.start()
        cluster.wait_settled(count, machines=3)
    finally:
        signal_processes(database, signal.SIGCONT)
    yield Check("cameras move while the database is frozen", True)


def _moves(cluster: Cluster) -> int:
    return sum(len(each.lines("have moved")) for each in cluster.machines)
