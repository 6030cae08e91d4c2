"""The role `simulator`: the simulated cameras of `kilocam demo`."""

import asyncio
from functools import partial
from pathlib import Path

from kilocam.cameras.simulate import Simulator, run_simulator
from kilocam.cameras.simulate.demo_cameras import DemoFootage, demo_fleet
from kilocam.run.supervisor.role_process import RoleProcess


async def main(child: RoleProcess) -> None:
    """Run simulated cameras until the process must stop."""
    count, port = int(str(child.config["cameras"])), int(str(child.config["port"]))
    footage = DemoFootage.find(Path(str(child.config["cache"])))
    fleet = await asyncio.to_thread(demo_fleet, footage, count)

    def announce(simulator: Simulator) -> None:
        child.report(f"playing {len(simulator.ledger.cameras)} cameras", ready=True)

    play = partial(run_simulator, fleet, port=port, announce=announce)
    await child.until_stopped({}, vital={"playing simulated cameras": play})
