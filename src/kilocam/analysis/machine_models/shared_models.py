"""Shows the models of analysts to API servers on other machines."""

import asyncio
from contextlib import suppress
from pathlib import Path

from kilocam.core.bus import Bus

_GROUP = "models"
_EVERY_S = 2.0


async def share_models(bus: Bus, file: Path) -> None:
    """Send an analyst's status file with its heartbeats, until cancelled."""
    group = bus.peers(_GROUP)
    async with asyncio.TaskGroup() as tasks:
        tasks.create_task(group.run())
        while True:
            with suppress(OSError):  # it has not been written yet
                group.state = await asyncio.to_thread(file.read_bytes)
            await asyncio.sleep(_EVERY_S)


class SharedModelStatus:
    """Hears the analysts of all machines while `group` runs."""

    def __init__(self, bus: Bus) -> None:
        self.group = bus.peers(_GROUP)

    def read(self) -> str | None:
        """The status of one running analyst, the same one on every API server."""
        states = (state for _, state in sorted(self.group.others().items()) if state)
        return next(states, b"").decode() or None
