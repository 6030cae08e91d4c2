"""Runs a supervisor as a program, for tests that kill it: DATA JOURNAL ROLE..."""

import asyncio
import logging
import os
import sys
from pathlib import Path

from kilocam.run.supervisor.child_spec import ChildTimeouts, Command, EngineChild, RoleChild
from kilocam.run.supervisor.logging_setup import FORMAT_VARIABLE, set_up_logging
from kilocam.run.supervisor.supervisor import Supervisor


def main() -> None:
    run_dir, journal, *roles = sys.argv[1:]
    logging.basicConfig(level=logging.INFO)
    if FORMAT_VARIABLE in os.environ:
        set_up_logging("up")
    here = str(Path(__file__).parent)
    children = [
        RoleChild(
            name=f"{role}-{number}",
            role=role,
            entry=f"supervised_roles:{role}",
            config={"journal": journal},
            env={"PYTHONPATH": os.pathsep.join([here, *sys.path])},
            limits=ChildTimeouts(stop_s=60.0),
        )
        for number, role in enumerate(roles)
    ]

    async def prepare() -> Command:
        return Command(argv=("/bin/sleep", "600"), output=Path(run_dir) / "sleep.log")

    async def probe() -> bool:
        return True

    async def run() -> None:
        engine = EngineChild(name="sleep", role="sleep", prepare=prepare, probe=probe)
        supervisor = Supervisor([children, [engine]], Path(run_dir))
        async with asyncio.TaskGroup() as tasks:
            tasks.create_task(supervisor.run())
            if await supervisor.wait_ready():
                print("ready", flush=True)

    asyncio.run(run())


if __name__ == "__main__":
    main()
