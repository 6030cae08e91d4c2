"""A database for measurements: the embedded server with Kilocam's schema and logins."""

import asyncio
import signal
import subprocess
from collections.abc import AsyncIterator
from contextlib import AsyncExitStack, asynccontextmanager, suppress
from dataclasses import dataclass
from pathlib import Path

from kilocam.cli.bench.record import BenchError
from kilocam.core.data_dir import DataDir
from kilocam.core.database import ControlDatabase, DatabaseUnavailable, TenantDatabase, bootstrap
from kilocam.core.machine.process_progress import ProgressDeadline, progress_timeout
from kilocam.core.settings import DatabaseSettings, SecuritySettings, Settings
from kilocam.run.engines.postgres import EmbeddedPostgres
from kilocam.run.installation.installation import MIGRATION_PACKAGES, Installation

_START_S = 120.0


@dataclass(frozen=True)
class BenchDatabase:
    """The running server, with the connections of the application and of the control process."""

    database: TenantDatabase
    control: ControlDatabase
    pid: int
    cluster: Path


@asynccontextmanager
async def open_bench_database(folder: Path) -> AsyncIterator[BenchDatabase]:
    """Start the server with its files below `folder`, and prepare it like the control process.

    Raises:
        BenchError: the server does not start.
    """
    await asyncio.to_thread(_make, folder)
    # Ignore the environment, so that no other database is used.
    settings = Settings(database=DatabaseSettings(), security=SecuritySettings())
    # The database is still empty, but gets the cache with which a full one would start.
    cache_bytes = Installation(DataDir(folder), settings).limits.database_cache_bytes
    full = settings.database.model_copy(update={"cache": cache_bytes})
    installation = Installation(DataDir(folder), settings.model_copy(update={"database": full}))
    engine = installation.postgres
    assert engine is not None  # no `database.url` is set
    async with AsyncExitStack() as stack:
        process = await stack.enter_async_context(_running(engine, folder / "postgres.log"))
        secrets = installation.database_secrets
        await bootstrap(installation.database_url, secrets)
        control = await stack.enter_async_context(
            ControlDatabase(installation.shards, secrets, MIGRATION_PACKAGES)
        )
        await control.migrate()
        database = await stack.enter_async_context(TenantDatabase(installation.shards, secrets))
        yield BenchDatabase(database, control, process.pid, engine.cluster)


def _make(folder: Path) -> None:
    folder.mkdir(parents=True, exist_ok=True)
    folder.chmod(0o755)  # the server may run as another user


@asynccontextmanager
async def _running(engine: EmbeddedPostgres, log: Path) -> AsyncIterator[subprocess.Popen[bytes]]:
    command = await asyncio.to_thread(engine.prepare, log)
    with log.open("ab") as output:
        process = subprocess.Popen(  # noqa: ASYNC220 - returns at once
            command.argv,
            user=command.user or None,
            extra_groups=() if command.user else None,
            cwd="/",
            env=dict(command.env),
            stdout=output,
            stderr=output,
        )
    try:
        await _serving(engine, process, log)
        yield process
    finally:
        process.send_signal(signal.SIGINT)  # fast shutdown
        await asyncio.to_thread(process.wait, 60)


async def _serving(engine: EmbeddedPostgres, process: subprocess.Popen[bytes], log: Path) -> None:
    async with progress_timeout(ProgressDeadline.of_start(process.pid, _START_S)):
        while process.poll() is None:
            with suppress(DatabaseUnavailable):
                if await engine.probe():
                    return
            await asyncio.sleep(0.1)
    raise BenchError(f"the database did not start; see {log}")
