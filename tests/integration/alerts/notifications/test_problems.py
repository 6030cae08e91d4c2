"""Whatever Health shows a user notifies that user once, and once more when it is over."""

import asyncio
import json
from dataclasses import replace
from datetime import UTC

import pytest
from testlib.clock import FakeClock
from tests.fakes.push_receiver import push_receiver
from tests.fakes.whole_api import GATE, YARD, S, ok, refused_field
from tests.integration.alerts.health.test_health_overview import (
    DEAD,
    FRONT,
    RECORDING,
    own_cache,  # noqa: F401 - a fixture
    report,
    start_server,
)
from tests.integration.alerts.notifications.test_service import inbox, put_rule

from kilocam.alerts.notifications.message import compose_message
from kilocam.alerts.notifications.problems.findings import (
    UNCHECKED,
    Audience,
    HealthFinding,
    HealthReport,
)
from kilocam.alerts.notifications.problems.notifier import ProblemNotifier
from kilocam.alerts.notifications.stored_rules import StoredRules
from kilocam.core import now_us
from kilocam.fleet import FleetUnavailable
from kilocam.fleet.accounts import user_id
from kilocam.fleet.machines import MachineState
from kilocam.fleet.machines.admin import MachineAdmin
from kilocam.fleet.machines.states import MachineStates

pytestmark = pytest.mark.asyncio
STORE = HealthFinding(
    kind="not_copied", area="disks", subject="north", audience=Audience.OWNING_OPERATORS
)
OFFLINE = HealthFinding(kind="offline", area="cameras", camera="gate", cause="unauthorized")
LASTING = 130
"""Seconds after which an alert for all problems has sent its message."""


class Servers:
    """API servers that check every 10 s of a clock of their own."""

    def __init__(self, api):
        self.api, self.clock, self.found = api, FakeClock(now_us() + 60 * S), {}
        self.read_report = lambda _: asyncio.sleep(0, HealthReport([*self.found.values()]))
        self.restart()

    def restart(self, count=1):
        stores, self.servers = self.api.stores, []
        for _ in range(count):
            service = self.api.application.notifications
            problems = ProblemNotifier(
                stores.database, stores.users, service.rules, service.sender.wake
            )
            problems.read_report = self.read_report
            self.servers.append(replace(service, clock=self.clock, problems=problems))

    def use_real_checks(self):
        self.read_report = start_server(self.api, self.clock).report
        self.restart()

    async def run(self, seconds, *findings, tenant="default"):
        new = {each.key: replace(each, since_us=self.clock.wall_us()) for each in findings}
        self.found = {key: self.found.get(key, each) for key, each in new.items()}
        for _ in range(seconds // 10):
            await asyncio.gather(*(each.check_health(tenant) for each in self.servers))
            self.clock.advance(10 * S)


@pytest.fixture
def watch(api):
    return Servers(api)


async def told(client, *fields):
    """Oldest first."""
    items = ok(await client.get("/v1/notifications"))["items"][::-1]
    return [tuple(e[field] for field in fields) if fields else e["kind"] for e in items]


async def test_problem_notifies_at_its_start_and_end_whatever_the_servers_do(api, watch):
    ann = await api.user("Ann", role="admin")
    await watch.run(110, STORE)
    await watch.run(20)
    assert await told(ann) == []
    watch.restart(count=3)
    await watch.run(LASTING, STORE)
    watch.restart()
    await watch.run(60, HealthFinding(kind=UNCHECKED, area="disks"))
    await watch.run(40, STORE)
    await watch.run(20)
    await watch.run(10, STORE)
    assert await told(ann) == ["not_copied"]
    for count in (3, 1):
        watch.restart(count)
        await watch.run(40)
    assert await told(ann, "problem_kind", "label", "is_over", "count") == [
        ("not_copied", "north", False, 1),
        ("not_copied", "north", True, 1),
    ]


async def test_end_of_its_last_problem_closes_a_message(api, watch):
    async def listed(about):
        items = ok(await ann.get("/v1/notifications", params={"about": about}))["items"]
        return [(e["kind"], e["count"], bool(e["ended"]), e["acknowledged"]) for e in items]

    ann, yard = await api.user("Ann", role="admin"), replace(OFFLINE, camera="yard")
    await watch.run(LASTING, OFFLINE, yard)
    await watch.run(40, yard)
    assert await listed("system") == [("offline", 2, False, False)]
    await watch.run(40)
    assert await listed("system") == [("offline", 2, True, True)]
    assert await listed("visitors") == []
    assert await told(ann, "kind", "acknowledged") == [("offline", True), ("offline_over", True)]


async def test_short_problem_is_told_only_if_it_is_urgent_or_chosen(api, watch):
    ann = await api.user("Ann", role="viewer")
    ok(await put_rule(ann, "all", trigger="health"))
    ok(await put_rule(ann, "chosen", trigger="health", problems=["offline"]))
    await watch.run(40, OFFLINE, HealthFinding(kind="not_stored", camera="yard"))
    assert sorted(await told(ann, "rule_name", "kind")) == [("all", "disk"), ("chosen", "offline")]


async def test_released_faults_keep_their_patience_and_notify_again_when_they_return(api, watch):
    ann = await api.user("Ann", role="viewer")
    ok(await put_rule(ann, "health", trigger="health", cameras=["gate"], quiet_s=0))
    watch.use_real_checks()
    expected = []
    for state, reason, seconds, new in [
        ("waiting", "refused", 20, []),
        ("recording", "", 20, []),
        ("waiting", "refused", 90, ["offline"]),
        ("recording", "footage is in memory only: the disk is full", 40, ["disk", "offline_over"]),
        ("waiting", "refused", 40, ["offline"]),
        ("recording", "", 290, ["disk_over", "offline_over"]),
        ("recording", "", 70, ["no_analysis"]),
    ]:
        if seconds != 70:
            now = watch.clock.wall_us()
            status = replace(
                RECORDING, state=state, reason=reason, since_us=now, last_packet_us=now
            )
            report(api, {GATE: status}, roles=("recorder", "analyst"))
        await watch.run(seconds)
        expected += new
        assert await told(ann) == expected


async def test_problem_that_keeps_returning_must_stay_away_for_longer(api, watch):
    ann = await api.user("Ann", role="admin")
    for _ in range(4):
        await watch.run(LASTING, OFFLINE)
        await watch.run(50)
    assert await told(ann) == ["offline", "offline_over", "offline"]
    await watch.run(90)
    assert await told(ann) == ["offline", "offline_over"] * 2


@pytest.mark.parametrize(
    ("first", "then"),
    [
        (HealthFinding(kind="not_analysed", area="analysis", camera="gate"), OFFLINE),
        (STORE, HealthFinding(kind="machine_away", area="machines", subject="north")),
    ],
)
async def test_problem_behind_another_is_not_over(api, watch, first, then):
    ann = await api.user("Ann", role="admin")
    await watch.run(LASTING, first)
    await watch.run(LASTING, then)
    assert await told(ann, "problem_kind", "is_over") == [(first.kind, False), (then.kind, False)]


async def test_many_of_a_kind_are_one_message_also_if_they_do_not_come_at_once(api, watch):
    ann = await api.user("Ann", role="viewer")
    ok(await put_rule(ann, "each", trigger="health", per_camera=True, quiet_s=0))
    many = [replace(OFFLINE, camera=f"c{number}") for number in range(12)]
    for seconds, found in ((10, many[:7]), (LASTING, many), (10, many[:3]), (40, [])):
        await watch.run(seconds, *found)
    assert await told(ann, "kind", "count") == [("offline", 12), ("offline_over", 12)]


async def test_rules_choose_kinds_and_cameras(api, watch):
    ann = await api.user("Ann", role="operator")
    rules = {
        "all": ({}, {"offline", "not_copied", "retention", "disk", "no_analysis"}),
        "released": ({"faults": ["disk", "no_analysis"]}, {"retention", "disk", "no_analysis"}),
        "class": ({"classes": ["offline"]}, {"offline"}),
        "group": ({"groups": ["Front"]}, {"offline"}),
        "named": ({"problems": ["not_copied", "offline"], "cameras": ["yard"]}, {"not_copied"}),
        "away": ({"mode": "away"}, set()),
    }
    for name, (rule, _) in rules.items():
        ok(await put_rule(ann, name, trigger="health", **rule))
    at_yard = [HealthFinding(kind=each, camera="yard") for each in ("not_stored", "not_analysed")]
    await watch.run(LASTING, OFFLINE, STORE, HealthFinding(kind="short_of_space"), *at_yard)
    expected = [(name, kind) for name, (_, kinds) in rules.items() for kind in kinds]
    assert sorted(await told(ann, "rule_name", "kind")) == sorted(expected)
    for rule in ({"trigger": "health", "problems": ["on_fire"]}, {"problems": ["offline"]}):
        assert refused_field(await put_rule(ann, "wrong", **rule)) == "problems"


async def test_each_user_is_told_what_health_shows_that_user(api, watch):
    users = {
        "admin": await api.user("Ann", role="admin"),
        "viewer": await api.user("Ben", role="viewer"),
        "front": await api.user("Cy", grants=FRONT),
        "other": await api.user("Di", "other", role="admin"),
    }
    for name in ("viewer", "front"):
        ok(await put_rule(users[name], name, trigger="health"))
    report(api, {YARD: DEAD}, warning="only 2 days fit", ready=False)
    watch.use_real_checks()
    for tenant in ("default", "other"):
        await watch.run(LASTING, tenant=tenant)
    found = {
        name: set(await told(each, "problem_kind", "camera", "label"))
        for name, each in users.items()
    }
    assert [len(each) for each in found.values()] == [3, 2, 0, 1]
    assert ("short_of_space", "", "north") in found["admin"]
    assert found["other"] == {("short_of_space", "", "")}
    assert found["viewer"] == {("short_of_space", "", ""), ("offline", "yard", "")}


async def test_machine_that_is_away_notifies_once_and_no_other_tenant(api, watch, monkeypatch):
    async def states(_self):
        return MachineStates(
            machines=(
                MachineState(name="cellar", state="away"),
                MachineState(name="retired", state="away", is_drained=True),
                MachineState(name="first", state="running"),
            )
        )

    monkeypatch.setattr(MachineAdmin, "states", states)
    report(api)
    watch.use_real_checks()
    for tenant, expected in (("default", [("machine_away", "cellar", 1)]), ("other", [])):
        user = await api.user("Ann", tenant, role="viewer")
        ok(await put_rule(user, "faults", trigger="health", faults=["offline"]))
        await watch.run(80, tenant=tenant)
        assert await told(user, "kind", "label", "count") == expected
        assert ("cellar" in (await user.get("/v1/health")).text) == bool(expected)
    [stored] = await api.application.notifications.inbox.newest(
        "default", api.stores.users.principal("default", user_id("Ann")), None, 9
    )
    assert compose_message(stored, "", "en", UTC).body.startswith("Machine is away · cellar")


async def test_user_who_has_lost_a_permission_is_not_told_the_end(api, watch):
    ann = await api.user("Ann", role="admin")
    await watch.run(LASTING, STORE, OFFLINE)
    ok(await api.admin().patch(f"/v1/users/{user_id('Ann')}", json={"role": "viewer"}))
    await watch.run(40)
    assert await told(ann) == ["not_copied", "offline", "offline_over"]


async def test_fault_that_an_earlier_release_has_told_is_only_ended(api, watch):
    ann = await api.user("Ann", role="admin")
    async with api.stores.database.for_tenant("default") as transaction:
        await transaction.execute(
            "insert into notified values ('default', $1, 'offline/gate', true)",
            f"faults-{user_id('Ann')}",
        )
    await watch.run(40, OFFLINE)
    await watch.run(40)
    assert await told(ann, "kind", "camera") == [("offline_over", GATE.camera)]


async def test_outage_of_the_database_is_told_afterwards(api, watch, monkeypatch):
    async def away(*_):
        raise FleetUnavailable("no database")

    ann = await api.user("Ann", grants=FRONT)
    ok(await put_rule(ann, "health", trigger="health"))
    with monkeypatch.context() as patch:
        patch.setattr(StoredRules, "load", away)
        for _ in range(12):
            with pytest.raises(FleetUnavailable):
                await watch.run(10)
            watch.clock.advance(10 * S)
    await watch.run(80)
    assert await told(ann) == ["database_away", "database_away_over"]


async def test_messages_say_what_is_wrong_and_what_to_do(api, watch):
    ann = await api.user("Ann", role="admin")
    with push_receiver() as server:
        hook = f"http://127.0.0.1:{server.server_port}/chat"
        ok(await put_rule(ann, "de", trigger="health", language="de", webhook=hook))
        for seconds, found in ((LASTING, [OFFLINE]), (40, [])):
            await watch.run(seconds, *found)
            await inbox(api, ann)
    start, end = (json.loads(body) for _, body in server.received["/chat"])
    assert start["text"].startswith("Nicht erreichbar · gate")
    assert "Passwort" in start["text"]
    assert end["text"].startswith("Behoben: Nicht erreichbar · gate")
    assert [(each["kind"], each["version"], each["problem"]) for each in (start, end)] == [
        ("offline", 1, {"kind": "offline", "subject": "", "is_over": False}),
        ("offline_over", 1, {"kind": "offline", "subject": "", "is_over": True}),
    ]
