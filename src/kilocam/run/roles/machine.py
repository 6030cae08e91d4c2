"""The process `machine`: makes this machine one of several, whatever its roles are."""

from collections.abc import Callable
from functools import partial

from kilocam.core.background import in_background
from kilocam.core.metrics import ReadLabelled
from kilocam.core.tasks import supervise_all
from kilocam.fleet.machines import MachineState
from kilocam.fleet.machines.overview import MachineOverview
from kilocam.run.installation.installation import Installation
from kilocam.run.installation.message_schemas import create_bus
from kilocam.run.membership.member import MachineMember
from kilocam.run.supervisor.role_process import RoleProcess


async def main(child: RoleProcess) -> None:
    """Run until the process must stop; then hand the cameras over."""
    installation = Installation.from_json(child.config)
    bus = create_bus(child)
    roles, lease_file = str(child.config["roles"]).split(","), installation.data.lease(child.name)
    machine = MachineMember(installation, bus, roles, lease_file, partial(child.report, ready=True))
    _show_metrics(child, machine.overview)
    async with bus:
        child.report("joining", ready=True)  # no process has to wait for the queue
        async with in_background(supervise_all(machine.tasks())):
            await child.stopping.wait()
            await machine.hand_over()
        await machine.leave()


def _show_metrics(child: RoleProcess, overview: MachineOverview) -> None:
    def samples(read: Callable[[MachineState], float]) -> ReadLabelled:
        return lambda: [((each.name,), read(each)) for each in overview.states.machines]

    metrics = child.metrics("machine")
    metrics.watch_gauges(
        "away",
        "1 while a machine is away.",
        ("machine",),
        samples(lambda each: each.state == "away"),
    )
    metrics.watch_gauges(
        "draining",
        "1 while a machine is drained.",
        ("machine",),
        samples(lambda each: each.is_drained),
    )
    metrics.watch_gauges(
        "cameras",
        "Cameras that a machine has to record.",
        ("machine",),
        samples(lambda each: each.cameras),
    )
    metrics.watch_gauges(
        "recording",
        "Cameras whose packets arrive at a machine.",
        ("machine",),
        samples(lambda each: each.recording),
    )
    metrics.watch_gauges(
        "problems",
        "Problems of a machine; see /v1/machines.",
        ("machine",),
        samples(lambda each: len(each.problems)),
    )
    metrics.watch_gauges(
        "clock_offset_seconds",
        "How far the clock of a machine is ahead of the others.",
        ("machine",),
        samples(lambda each: each.clock_offset_us / 1e6),
    )
    metrics.watch_gauge(
        "unplaced_cameras", "Cameras that no machine may record.", lambda: overview.states.unplaced
    )
    metrics.watch_counter(
        "moves", "Cameras that have moved to another machine.", lambda: overview.states.moves
    )
