"""The machines for their administrator: states from a file, and orders through the queue."""

import asyncio
import json
from collections.abc import Awaitable, Callable
from contextlib import suppress
from dataclasses import dataclass, field

from kilocam import __version__
from kilocam.core.bus import Bus, BusError, BusTarget
from kilocam.core.data_dir import DataDir
from kilocam.fleet import FleetUnavailable
from kilocam.fleet.machines.errors import MachineConflict, MachineNotFound, MachinesUnavailable
from kilocam.fleet.machines.orders import OrderName, give_order
from kilocam.fleet.machines.registry import MachineRegistry
from kilocam.fleet.machines.states import MachineState, MachineStates

_CONNECT_S = 5.0
_VISIBLE_S = 2.0
"""How long an order may take to appear in the list."""
_ROLES = ("recorder", "control", "analyst", "api", "streams", "edge")


@dataclass(frozen=True, slots=True, kw_only=True)
class MachineAdmin:
    """Raises `MachineError`. `forget_reports` deletes what a removed machine has reported."""

    own_name: str
    data: DataDir
    is_shared: bool
    bus_url: str = field(repr=False)
    forget_reports: Callable[[str], Awaitable[None]]

    async def states(self) -> MachineStates:
        """The last known states; a single machine lists itself."""
        read = self._read_states if self.is_shared else self._read_own_state
        try:
            return await asyncio.to_thread(read)
        except OSError, ValueError, KeyError:
            raise MachinesUnavailable(
                "the machines are not known yet: try again in some seconds, then see the log"
            ) from None

    async def order(self, name: str, order: OrderName, *, force: bool = False) -> None:
        """Drain, resume or remove a machine; see `give_order`."""
        machine = await self._find(name)
        if machine is None:
            raise MachineNotFound(f"machine {name!r} does not exist: see `kilocam machine list`")
        if not self.is_shared:
            raise MachineConflict(
                f"machine {name} is the only one: set database.url and bus.url to add others"
            )
        # Orders are rare, so each has a connection of its own.
        bus = Bus(BusTarget(url=self.bus_url), (), name="machine order")
        registry = MachineRegistry(bus)
        try:
            async with bus:
                await bus.wait_connected(_CONNECT_S)
                await give_order(registry, machine, order, force=force)
        except BusError as error:
            raise MachinesUnavailable(f"machine {name} is unchanged: {error}") from None
        if order == "remove":
            with suppress(FleetUnavailable):  # then they become stale in a quarter of an hour
                await self.forget_reports(name)
        with suppress(TimeoutError):
            async with asyncio.timeout(_VISIBLE_S):
                while not _shows(await self._find(name), order):  # noqa: ASYNC110 - a file
                    await asyncio.sleep(0.1)

    async def _find(self, name: str) -> MachineState | None:
        return next((each for each in (await self.states()).machines if each.name == name), None)

    def _read_states(self) -> MachineStates:
        return MachineStates.model_validate_json(self.data.machine_states.read_text())

    def _read_own_state(self) -> MachineStates:
        children = json.loads((self.data.run / "status.json").read_text())["children"]
        roles = {child["role"] for child in children}
        figures = [child["figures"] for child in children if child["role"] == "recorder"]
        own = MachineState(
            name=self.own_name,
            state="running",
            roles=tuple(role for role in _ROLES if role in roles),
            version=__version__,
            recorders=len(figures),
            cameras=sum(int(each.get("cameras", 0)) for each in figures),
            recording=sum(int(each.get("recording", 0)) for each in figures),
        )
        return MachineStates(machines=(own,))


def _shows(machine: MachineState | None, order: OrderName) -> bool:
    return machine is None or (order != "remove" and machine.is_drained == (order == "drain"))
