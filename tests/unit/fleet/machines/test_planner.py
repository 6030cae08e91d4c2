from collections import Counter

import pytest
from tests.fakes.machines import KEYS, join, record, replan, settle, view_of

from kilocam.fleet.machines import ListedCamera, describe_machines
from kilocam.fleet.machines.records import PROTOCOL, MachineOrder


def loads(plan):
    return dict(Counter(plan.owners.values()))


def test_fourth_machine_takes_a_quarter_and_the_others_go_on_until_it_records():
    view = view_of("abc", 150)
    before = settle(view)
    join(view, "d")
    plan = replan(view)
    assert plan.moves == loads(plan)["d"] == 37
    assert plan.stand_ins == {camera: (before.owners[camera],) for camera in plan.cameras_of("d")}
    record(view, "d", plan.cameras_of("d"))
    assert replan(view).stand_ins == {}


def test_cameras_of_a_lost_machine_move_and_come_back():
    view = view_of("abc", 30)
    before = settle(view)
    view.timer.ended.add("c")
    plan = settle(view)
    assert (loads(plan), plan.moves) == ({"a": 15, "b": 15}, 10)
    assert "c" not in plan.instances  # so it keeps its cameras, if it is only cut off
    join(view, "c")
    assert replan(view).owners == before.owners


@pytest.mark.parametrize(
    "state", [{"keys": "other"}, {"protocol": PROTOCOL + 1}, {"failure": "x"}, {"recorders": 0}]
)
def test_unfit_machine_gets_no_cameras(state):
    view = view_of("a")
    join(view, "b", **state)
    assert loads(replan(view)) == {"a": 6}


@pytest.mark.parametrize(
    ("older", "newer"), [("0.5.0", "0.6.0.dev0"), ("0.9.0", "0.10.0"), ("0.6.0.dev0", "0.6.0")]
)
def test_machine_with_an_older_version_records_and_is_named(older, newer):
    view = view_of("")
    join(view, "a", version=older)
    join(view, "b", version=newer)
    assert loads(settle(view)) == {"a": 3, "b": 3}
    old, new = describe_machines(view, KEYS).machines
    assert (old.state, new.state) == ("running", "running")
    assert "upgrade" in old.problems["version"]
    assert "version" not in new.problems


def test_machine_that_is_too_old_is_refused():
    view = view_of("a")
    join(view, "b", version="0.4.0")
    assert loads(replan(view)) == {"a": 6}
    _, old = describe_machines(view, KEYS).machines
    assert (old.state, "too old" in old.problems["version"]) == ("refused", True)


def test_drained_machine_keeps_its_cameras_only_if_it_is_the_last():
    view = view_of("ab")
    settle(view)
    view.orders["b"] = MachineOrder(order="drain")
    replan(view)
    assert describe_machines(view, KEYS).machines[1].state == "draining"
    assert loads(settle(view)) == {"a": 6}
    assert describe_machines(view, KEYS).machines[1].state == "drained"
    view.timer.ended.add("a")
    assert loads(replan(view)) == {"b": 6}
    assert "drain" in describe_machines(view, KEYS).machines[1].problems


def test_labels_and_devices_pin_cameras():
    view = view_of(
        "ab",
        {
            "t/quay": ListedCamera(entry="", labels=("site=harbour", "outdoor")),
            "t/gate": ListedCamera(entry="", labels=("machine=b",)),
            "t/usb": ListedCamera(entry="", only_on=("b",)),
            "t/off": ListedCamera(entry="", is_paused=True),
        },
    )
    join(view, "c", labels=("site=harbour",))
    assert settle(view).owners == {"t/quay": "c", "t/gate": "b", "t/usb": "b"}
    view.timer.ended.add("c")
    plan = replan(view)
    assert (plan.owners["t/quay"], plan.unplaced) == ("c", ("t/quay",))
    assert "t/quay" in describe_machines(view, KEYS).problems["unplaced"]


def test_others_try_the_cameras_of_a_machine_without_packets():
    view = view_of("abc")
    own = settle(view).cameras_of("c")
    join(view, "c", gets_no_packets=True)
    record(view, "c", ())
    plan = replan(view)
    assert plan.cameras_of("c") == own == plan.stand_ins.keys()
    assert replan(view) == plan
    join(view, "c")
    record(view, "c", own)
    assert replan(view).stand_ins == {}


def test_cameras_stay_where_they_are_when_the_plan_is_lost():
    view = view_of("abc", 30)
    settle(view)
    join(view, "d")
    before, view.plan = settle(view), None
    assert replan(view).owners == before.owners
