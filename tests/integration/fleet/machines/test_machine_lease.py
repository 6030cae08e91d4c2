"""Leases of machines on a real NATS server; the test sets the time by which they end."""

import asyncio
from contextlib import asynccontextmanager

import pytest
from testlib.nats import Server
from tests.fakes.machines import KEYS, report

from kilocam.core import SystemClock
from kilocam.core.bus import Bus
from kilocam.fleet.machines import MachineConflict, MachineLease, MachineRegistry, describe_machines
from kilocam.fleet.machines.orders import give_order

pytestmark = pytest.mark.asyncio


class Machines:
    def __init__(self, bus: Bus) -> None:
        self.now_s = 0.0
        self.registry = MachineRegistry(bus, lambda: self.now_s)

    def lease(self, name, **options) -> MachineLease:
        return MachineLease(self.registry, name, SystemClock(), **options)

    async def renew(self, *leases: MachineLease, seconds=1) -> None:
        for _ in range(seconds):
            self.now_s += 1
            for lease in leases:
                await lease.renew(report(instance=lease.instance, host=lease.instance))
            await self.catch_up()

    async def catch_up(self) -> None:
        marker = report(instance=str(self.now_s) + str(self.registry.view.changes))
        await self.registry.put("marker", marker)
        while self.registry.view.reports.get("marker") != marker:
            await asyncio.sleep(0.005)

    def state(self, name):
        states = describe_machines(self.registry.view, KEYS).machines
        return next((each for each in states if each.name == name), None)


@asynccontextmanager
async def machines_on(folder):
    server = Server(folder)
    await asyncio.to_thread(server.start)
    try:
        bus = Bus(server.target, (), name="test", ack_s=60)
        machines = Machines(bus)
        async with bus:
            await bus.wait_connected(60)
            following = asyncio.create_task(machines.registry.follow())
            try:
                yield machines
            finally:
                following.cancel()
                await asyncio.wait([following])
    finally:
        server.close()


async def test_name_belongs_to_one_machine_until_its_lease_ends(tmp_path):
    async with machines_on(tmp_path) as machines:
        first, second = machines.lease("a"), machines.lease("a")
        await machines.renew(first, second, seconds=2)
        assert (first.is_held, second.is_held, second.rival) == (True, False, first.instance)
        assert second.instance in machines.state("a").problems["name"]
        await machines.renew(second, seconds=8)
        assert second.is_held
        await machines.renew(first, second, seconds=3)
        assert (first.is_held, first.rival) == (False, second.instance)
        successor = machines.lease("a", predecessor=second.instance)
        await machines.renew(successor)
        assert successor.is_held


async def test_machine_is_drained_and_removed_and_joins_again(tmp_path):
    async with machines_on(tmp_path) as machines:
        registry = machines.registry
        await machines.renew(machines.lease("a"), seconds=2)
        with pytest.raises(MachineConflict, match="still runs"):
            await give_order(registry, machines.state("a"), "remove")
        await give_order(registry, machines.state("a"), "drain")
        await machines.renew()
        assert machines.state("a").state == "drained"
        await machines.renew(seconds=6)
        assert (machines.state("a").state, machines.state("a").is_drained) == ("away", True)
        with pytest.raises(MachineConflict, match="has not reported"):
            await give_order(registry, machines.state("a"), "remove")
        await give_order(registry, machines.state("a"), "remove", force=True)
        await machines.renew()
        assert (machines.state("a"), registry.view.order("a")) == (None, "remove")
        await machines.renew(machines.lease("a"))
        assert (machines.state("a").state, registry.view.order("a")) == ("running", "")
