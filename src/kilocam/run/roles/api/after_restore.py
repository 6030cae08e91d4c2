"""Holds the API back until a restored database has lost again what was erased and removed."""

import asyncio

from kilocam.core.background import cancel_tasks
from kilocam.run.installation.installation import Installation
from kilocam.run.installation.machine_erasures import repetition_marker, wait_for_repetition
from kilocam.run.roles.api.application import ApiApplication
from kilocam.run.roles.api.stores import ApiStores
from kilocam.run.supervisor.role_process import RoleProcess


async def repeat_after_restore(
    child: RoleProcess, installation: Installation, stores: ApiStores, application: ApiApplication
) -> bool:
    """Returns False if the process must stop first. Then its next start goes on."""
    if not await asyncio.to_thread((marker := repetition_marker(installation.data)).exists):
        return True
    child.report("repeating erasures and removals after a restore", ready=False)

    async def repeat() -> None:
        await application.erasures.catch_up(stores.fleet.tenant_ids)
        await asyncio.to_thread(marker.unlink, missing_ok=True)

    # Another API process may be done first.
    waits = repeat(), wait_for_repetition(installation.data), child.stopping.wait()
    tasks = [asyncio.create_task(each) for each in waits]
    try:
        done, _ = await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED)
        for each in done:
            each.result()
    finally:
        await cancel_tasks(tasks)
    return not child.stopping.is_set()
