"""The role `keys`: exchanges the keys of footage with the database, on every machine.

It is a process of its own, so that recorders and readers only use files.
"""

import asyncio
import logging
import time
from functools import partial

from kilocam.core.database import ControlDatabase, DatabaseError
from kilocam.core.failures import task_failure
from kilocam.fleet import KeyFolder
from kilocam.fleet.keys.key_exchange import KeyExchange
from kilocam.run.installation.installation import MIGRATION_PACKAGES, Installation
from kilocam.run.supervisor.role_process import RoleProcess

_EVERY_S = 1.0
_WARN_AFTER_S = 30.0
"""At a start, the database needs a few seconds."""
_log = logging.getLogger(__name__)


async def main(child: RoleProcess) -> None:
    """Run until the process must stop."""
    installation = Installation.from_json(child.config)
    folder = KeyFolder(installation.data.footage_keys)
    secrets = installation.database_secrets
    async with ControlDatabase(installation.shards, secrets, MIGRATION_PACKAGES) as control:
        exchange = partial(_exchange, child, KeyExchange(control, folder))
        await child.until_stopped({"exchanging the keys of footage": exchange})


async def _exchange(child: RoleProcess, exchange: KeyExchange) -> None:
    """The process is ready in any case, because recording needs no database."""
    worked_s, has_warned = time.monotonic(), False
    failure = task_failure("exchanging the keys of footage")
    child.report("starting", ready=True)
    while True:
        try:
            count = await exchange.run_once()
        except (DatabaseError, OSError) as error:
            problem = (
                f"keys of footage are not exchanged ({error}); new keys exist on this machine "
                "only, and erasures wait: check the database and the data directory"
            )
            child.report(problem, ready=True)
            failure.report(problem)
            if not has_warned and time.monotonic() - worked_s > _WARN_AFTER_S:
                _log.warning("%s", problem)
                has_warned = True
        else:
            child.report(f"{count} keys of footage", ready=True)
            failure.clear()
            if has_warned:
                _log.warning("keys of footage are exchanged again")
            worked_s, has_warned = time.monotonic(), False
        await asyncio.sleep(_EVERY_S)
