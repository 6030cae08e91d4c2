import pytest
from tests.fakes.machines import KEYS, join, replan, view_of

from kilocam.core.failures import FailureReport
from kilocam.fleet.machines import clock_offsets, describe_machines
from kilocam.fleet.machines.records import MachineReport, NameClaim

MINUTE = 60_000_000


@pytest.mark.parametrize(
    ("values", "state", "word"),
    [
        ({"keys": "other"}, "refused", "keys.json"),
        ({"protocol": 99}, "refused", "same version"),
        ({"version": "1.1.10"}, "running", "upgrade"),
        ({"clock_offset_us": -3 * MINUTE}, "running", "180 s behind"),
        ({"unreachable": ("a",)}, "running", "machine.listen"),
        ({"failure": "no disk"}, "running", "no disk"),
        ({"gets_no_packets": True}, "running", "no packets"),
        ({"has_stopped": True}, "away", "machine remove b"),
    ],
)
def test_each_problem_is_one_line_of_its_machine(values, state, word):
    view = view_of("a")
    join(view, "b", **values)
    replan(view)
    a, b = describe_machines(view, KEYS).machines
    [line] = b.problems.values()
    assert (a.problems, b.state) == ({}, state)
    assert word in line
    assert "machine b" in line


def test_second_machine_with_a_name_is_shown_while_it_runs():
    view = view_of("a")
    view.claims["a"] = NameClaim(host="cellar", is_refused=True)
    assert "cellar" in describe_machines(view, KEYS).machines[0].problems["name"]
    view.timer.ended.add("claim.a")
    assert not describe_machines(view, KEYS).machines[0].problems


def test_missing_control_is_a_problem_of_all():
    view = view_of("")
    join(view, "a", roles=("recorder",))
    assert list(describe_machines(view, KEYS).problems) == ["control"]


@pytest.mark.parametrize(
    ("ahead_of_queue", "wrong"),
    [([5], [0]), ([0, 5], [0, 5]), ([5, 5], [0, 0]), ([5, 5, 5, 0], [0, 0, 0, -5]),
     ([0, 5, -4], [0, 5, -4]), ([5, None], [5])],
)  # fmt: skip
def test_one_wrong_clock_is_outvoted(ahead_of_queue, wrong):
    view = view_of("")
    for name, offset in zip("abcd", ahead_of_queue, strict=False):
        join(view, name, clock_offset_us=offset)
    assert list(clock_offsets(view).values()) == wrong


def test_machine_without_encryption_is_named_if_another_one_encrypts():
    view = view_of("")
    join(view, "plain", encrypts=False)
    assert not any("encryption" in e.problems for e in describe_machines(view, KEYS).machines)
    join(view, "safe", encrypts=True)
    machines = describe_machines(view, KEYS).machines
    assert [each.name for each in machines if "encryption" in each.problems] == ["plain"]


def test_failures_of_a_machine_end_when_it_is_away():
    view, failure = view_of("a"), FailureReport(kind="broken", area="models")
    join(view, "b", failures=(failure,))
    view.reports["b"] = MachineReport.unpack(view.reports["b"].pack())
    assert describe_machines(view, KEYS).machines[1].failures == (failure,)
    view.timer.ended.add("b")
    assert describe_machines(view, KEYS).machines[1].failures == ()
