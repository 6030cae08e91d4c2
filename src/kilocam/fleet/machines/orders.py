"""What an administrator does with a machine: drain it, resume it, remove it."""

from typing import Literal

from kilocam.fleet.machines.errors import MachineConflict
from kilocam.fleet.machines.records import Declaration, MachineOrder, MachineReport, RecordedCameras
from kilocam.fleet.machines.registry import MachineRegistry
from kilocam.fleet.machines.states import MachineState
from kilocam.fleet.machines.uncopied import describe_loss

OrderName = Literal["drain", "resume", "remove"]


async def give_order(
    registry: MachineRegistry, machine: MachineState, order: OrderName, *, force: bool = False
) -> None:
    """Store an order. A drain lasts over restarts; a removed machine joins again if it starts.

    A machine that may have footage without a copy is removed only with `force`.

    Raises:
        MachineConflict: the state of the machine does not allow it.
        BusError: the queue cannot be reached.
    """
    name = machine.name
    if order == "resume":
        await registry.delete(MachineOrder, name)
        return
    if order == "drain" and not machine.recorders:
        raise MachineConflict(f"machine {name} has no recorder, so there is nothing to drain")
    if order == "remove" and machine.state != "away":
        raise MachineConflict(f"machine {name} still runs: drain it and stop it first")
    if order == "remove" and not force and (loss := describe_loss(name, machine.uncopied)):
        raise MachineConflict(
            f"{loss}: start it, and drain it until that is copied or has expired; or give that "
            "footage up with --force, in the API force=true"
        )
    await registry.put(name, MachineOrder(order=order))
    if order == "remove":
        await forget_machine(registry, name)


async def forget_machine(registry: MachineRegistry, name: str) -> None:
    """Delete all that a machine has written."""
    for kind in (RecordedCameras, Declaration, MachineReport):
        await registry.delete(kind, name)
