"""The process `retention`: thins the footage of this machine by the retention rules, and erases.

The first recorder starts it while a rule thins or an erasure has work, so that rewriting files
takes neither the interpreter nor the CPU from recording. On a machine that shares its database
with others it always runs: it also fetches the rules, and reports the disks.
"""

import asyncio
import json
import logging
import os
import signal
import sys
from collections.abc import Awaitable, Callable
from contextlib import AsyncExitStack
from functools import partial

from kilocam.core import KilocamError, RetryDelay
from kilocam.core.database import ControlDatabase, PoolLimits, TenantDatabase
from kilocam.core.failures import current_failures
from kilocam.events.retention.event_times import DatabaseEventTimes
from kilocam.events.retention.passes import ErasingPasses, ThinningPasses, report_storage
from kilocam.events.retention.rule_file import RetentionRuleCopy
from kilocam.fleet import DocumentStore
from kilocam.run.installation.installation import MIGRATION_PACKAGES, Installation
from kilocam.run.supervisor.exec_wrapper import die_with_parent
from kilocam.run.supervisor.logging_setup import set_up_logging

_LIMITS = PoolLimits(connections=2)
_NICENESS = 10
_THIN_EVERY_S = 5.0
_ERASE_EVERY_S = 1.0
_FETCH_EVERY_S = 2.0
_FAILURES_EVERY_S = 5.0
_REPORT_EVERY_S = 5.0
_log = logging.getLogger("kilocam.run.roles.retention")


async def _work_off(run_once: Callable[[], bool]) -> None:
    while await asyncio.to_thread(run_once):
        pass


async def pass_on_failures() -> None:
    """This process has no heartbeat, so the recorder takes its failures to Health."""
    line = json.dumps({each.subject: each.detail for each in current_failures()})
    await asyncio.to_thread(print, line, flush=True)


async def run(installation: Installation) -> None:
    """Work until cancelled."""
    shards, secrets = installation.shards, installation.database_secrets
    async with AsyncExitStack() as stack:
        control = ControlDatabase(shards, secrets, MIGRATION_PACKAGES, limits=_LIMITS)
        await stack.enter_async_context(control)
        passes = ThinningPasses(
            installation.storage, DatabaseEventTimes(control, asyncio.get_running_loop())
        )
        erasing = ErasingPasses(installation.storage)
        # Name, step, and the seconds between two runs.
        steps: list[tuple[str, Callable[[], Awaitable[None]], float]] = [
            ("thinning footage", partial(_work_off, passes.run_once), _THIN_EVERY_S),
            ("following erasures", partial(_work_off, erasing.run_once), _ERASE_EVERY_S),
            ("passing on failures", pass_on_failures, _FAILURES_EVERY_S),
        ]
        if installation.is_shared:
            database = TenantDatabase(shards, secrets, limits=_LIMITS)
            documents = DocumentStore(await stack.enter_async_context(database))
            fetch = RetentionRuleCopy(installation.data, installation.settings, control).refresh
            report = partial(report_storage, installation.data.run, documents)
            steps.append(("fetching retention rules", fetch, _FETCH_EVERY_S))
            steps.append(("reporting disk space", report, _REPORT_EVERY_S))
        async with asyncio.TaskGroup() as group:
            for name, step, every_s in steps:
                retry = RetryDelay(_log, name, first_s=1, longest_s=15)
                group.create_task(retry.repeat(step, every_s=every_s))


def main() -> int:
    """Run until killed, which is safe at any moment. The settings come on standard input."""
    signal.signal(signal.SIGINT, signal.SIG_IGN)  # Ctrl-C ends the recorder, and that ends this
    line = sys.stdin.buffer.readline()
    if not line:
        return 0  # the recorder has ended
    start = json.loads(line)
    die_with_parent(start["parent"])
    os.nice(_NICENESS)
    installation = Installation.from_json(start["config"])
    with set_up_logging("retention", installation.data.run):
        try:
            asyncio.run(run(installation))
        except KilocamError as error:
            _log.error("%s", error)
    return 1


if __name__ == "__main__":
    sys.exit(main())
