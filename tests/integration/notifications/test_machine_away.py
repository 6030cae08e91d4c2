"""A machine that is away notifies the operators of the installation."""

from dataclasses import replace
from datetime import UTC

import pytest
from bench.harness.clock import FakeClock
from tests.fakes.whole_api import ok

from kilocam.core import now_us
from kilocam.machines import MachineState, MachineStates
from kilocam.notifications.message import compose_message
from kilocam.roles.api.machine_admin import MachineAdmin

pytestmark = pytest.mark.asyncio


async def test_machine_that_is_away_notifies_once_and_no_other_tenant(api, monkeypatch):
    async def states(_self):
        return MachineStates(machines=(
            MachineState(name="cellar", state="away"),
            MachineState(name="retired", state="away", is_drained=True),
            MachineState(name="first", state="running"),
        ))  # fmt: skip

    monkeypatch.setattr(MachineAdmin, "states", states)
    users = {
        tenant: await api.user("Ann", tenant, role="viewer") for tenant in ("default", "other")
    }
    for user in users.values():
        rule = {"name": "Faults", "trigger": "health", "faults": ["offline"]}
        ok(await user.put("/v1/notification-rules/faults", json=rule))
    clock = FakeClock(now_us())
    service = replace(api.application.notifications, clock=clock)
    for _ in range(3):
        for tenant in users:
            await service.check_health(tenant)
        clock.advance(40_000_000)
    away = {
        tenant: [e for e in await service.inbox.claim_due(tenant, 10) if e.kind == "machine_away"]
        for tenant in users
    }
    assert [(each.label, each.count) for each in away["default"]] == [("cellar", 1)]
    assert away["other"] == []
    message = compose_message(away["default"][0], "", "en", UTC)
    assert message.body.startswith("Machine is away · cellar")
