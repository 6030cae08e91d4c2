"""A machine with the code of an earlier release beside one with today's code."""

from contextlib import contextmanager

import pytest
from testlib.cluster import running_cluster
from testlib.recorder_harness import wait_until
from testlib.released_code import COMMITS, PEERS, released_python
from testlib.running_kilocam import between
from tests.released.peers import TOO_OLD, VERSIONS

from kilocam.cli.api_client import ServerError

pytestmark = pytest.mark.timeout(600)
CAMERAS = 2


@contextmanager
def two_machines(python, roles):
    """The upgraded machine `new` has the role `control`, and `old` joins it."""
    with running_cluster(namespaces=False) as cluster:
        settings = cluster.simulate(CAMERAS).declared()
        new = cluster.add("new", roles="recorder,control,api", settings=settings)
        cluster.wait_settled(CAMERAS, machines=1)
        old = cluster.add("old", roles=roles, settings=settings, start=False)
        old.python = python
        old.start()
        wait_until(lambda: "old" in cluster.states(), 120, "the second machine")
        yield cluster, new, old


def has_footage(machine, camera):
    try:
        return machine.call("GET", f"/v1/cameras/{camera}/footage?{between(3, 2)}")["ranges"]
    except ServerError:  # its API starts
        return False


@pytest.mark.parametrize("version", VERSIONS)
def test_released_machine_shares_cameras_footage_and_searches(tmp_path, version):
    python = released_python(PEERS[version], tmp_path)
    with two_machines(python, "recorder,api") as (cluster, new, old):
        cluster.wait_settled(CAMERAS, machines=2)
        state = cluster.states()["old"]
        assert (state["state"], state["version"]) == ("running", version)
        [of_new], [of_old] = new.recorded(), old.recorded()
        wait_until(lambda: has_footage(new, of_old), 60, "the old machine's footage at the new one")
        wait_until(lambda: has_footage(old, of_new), 60, "the new machine's footage at the old one")

        for machine, label in ((new, "doorbell"), (old, "input")):
            condition = {"classes": [label], "cameras": [of_new]}
            machine.call("POST", "/v1/searches", body={"name": label, "condition": condition})
        for camera in (of_new, of_old):
            old.call("POST", "/v1/events", body={"camera": camera, "class": "doorbell"})
        new.call("POST", "/v1/events", body={"camera": of_new, "class": "input"})

        def alerts():
            found = old.call("GET", "/v1/alerts")["items"]
            return {(each["search"], each["event"]["camera"]) for each in found}

        wait_until(lambda: len(alerts()) > 1, 60, "the alerts")
        assert alerts() == {("doorbell", of_new), ("input", of_new)}
        assert new.call("GET", "/v1/searches") == old.call("GET", "/v1/searches")


@pytest.mark.full
def test_machine_that_is_too_old_is_refused(tmp_path):
    python = released_python(COMMITS[TOO_OLD], tmp_path)
    with two_machines(python, "recorder") as (cluster, new, old):
        assert cluster.states()["old"]["state"] == "refused"
        wait_until(lambda: "too old" in str(new.call("GET", "/v1/health")), 60, "Health")
        wait_until(lambda: old.lines("upgrade it"), 60, "the refusal in the machine's log")
        cluster.wait_settled(CAMERAS, machines=1)
        assert len(new.recorded()) == CAMERAS
