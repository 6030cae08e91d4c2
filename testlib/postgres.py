"""A real embedded Postgres for tests: one server a session, a fresh database a test.

    async def test_something(installation: Installation) -> None:
        async with installation.database() as database: ...

`tests/integration/conftest.py` makes the fixtures `postgres` (the shared server) and
`installation` (a fresh, migrated database on it, one tenant `default`) known to all its tests.
"""

import asyncio
import atexit
import os
import secrets as random_names
import shutil
import signal
import subprocess
import tempfile
import time
from collections.abc import AsyncIterator, Iterator, Sequence
from contextlib import ExitStack, asynccontextmanager, contextmanager, suppress
from functools import cache
from pathlib import Path

import asyncpg
from testlib.sample_windows import NOW_US

from kilocam.core.database import (
    ADMIN,
    ControlDatabase,
    DatabaseSecrets,
    DatabaseUnavailable,
    MigrationPackage,
    PoolLimits,
    Shard,
    TenantDatabase,
    bootstrap,
    socket_url,
)
from kilocam.events import create_partitions
from kilocam.run.engines.postgres import EmbeddedPostgres
from kilocam.run.installation.installation import FLEET_MIGRATIONS

SECRETS = DatabaseSecrets(b"a secret for tests, 32 bytes long")
MIGRATIONS = (FLEET_MIGRATIONS,)


@contextmanager
def open_directory(parent: Path | None = None) -> Iterator[Path]:
    """A temporary directory that other users may enter, as pytest's own is not."""
    path = Path(tempfile.mkdtemp(prefix="kilocam-test-", dir=parent))
    path.chmod(0o755)
    try:
        yield path
    finally:
        shutil.rmtree(path, ignore_errors=True)


class PostgresServer:
    """The embedded server as a child of the test; can be killed, frozen and started again."""

    def __init__(self, root: Path, *options: str) -> None:
        self.engine = EmbeddedPostgres(root / "postgres", SECRETS.password(ADMIN))
        self.options = options
        self.log = root / "postgres.log"
        self.templates: dict[tuple[object, ...], str] = {}
        """Names of prepared databases, which `Installation.prepare` copies."""
        self.copies: list[str] = []
        """Names of the copies."""
        self._process: subprocess.Popen[bytes] | None = None

    def start(self) -> None:
        """Starts it, and returns before it serves."""
        command = self.engine.prepare(self.log)
        with command.output.open("ab") as output:
            self._process = subprocess.Popen(
                (*command.argv, *self.options),
                user=command.user or None,
                extra_groups=() if command.user else None,
                cwd="/",
                env=dict(command.env),
                stdout=output,
                stderr=output,
            )

    async def serves(self, wait_s: float = 60.0) -> None:
        """Waits until it serves."""
        deadline = time.monotonic() + wait_s
        while True:
            try:
                if await self.engine.probe():
                    return
            except DatabaseUnavailable:
                if time.monotonic() > deadline:
                    raise
            await asyncio.sleep(0.02)

    async def drop_copies(self, keep: int) -> None:
        """Drop all copies but the first `keep`; otherwise a session leaves many gigabytes."""
        unused, self.copies = self.copies[keep:], self.copies[:keep]
        if not unused or self._process is None:
            return
        connection = await asyncpg.connect(self.url(ADMIN, "postgres"))
        try:
            for name in unused:
                await connection.execute(f"drop database if exists {name} with (force)")
        finally:
            await connection.close()

    def stop(self) -> None:
        self._end(signal.SIGINT)

    def discard(self) -> None:
        """Ends it at once, for good: nothing is tidied up that goes away anyway."""
        self._end(signal.SIGQUIT)

    def kill(self) -> None:
        """`kill -9` of the postmaster; its children see that and leave."""
        self._end(signal.SIGKILL)

    def freeze(self) -> None:
        """SIGSTOP of the server and all its parts."""
        self._signal_all(signal.SIGSTOP)

    def thaw(self) -> None:
        self._signal_all(signal.SIGCONT)

    def _signal_all(self, number: signal.Signals) -> None:
        for pid in [self.pid, *self.children()] if self._process else ():
            with suppress(ProcessLookupError):  # a part that has ended in the meantime
                os.kill(pid, number)

    def url(self, role: str, database: str) -> str:
        return socket_url(str(self.engine.socket_directory), role, SECRETS.password(role), database)

    @property
    def pid(self) -> int:
        assert self._process is not None
        return self._process.pid

    def children(self) -> list[int]:
        tasks = Path(f"/proc/{self.pid}/task/{self.pid}/children").read_text()
        return [int(pid) for pid in tasks.split()]

    def _end(self, number: signal.Signals) -> None:
        if self._process is not None:
            self._process.send_signal(number)
            self._process.wait(30)
            self._process = None


PATIENT = PoolLimits(free_place_s=60, connect_s=30, begin_s=30, statement_s=60)
"""Other tests may have the machine for seconds; who wants a server to be away says otherwise."""


_COPY_PRIVILEGES = """
  update pg_database copy set datacl = template.datacl from pg_database template
  where copy.datname = $1 and template.datname = $2
"""


class Installation:
    """One fresh database on a server, prepared as control prepares it."""

    def __init__(
        self, server: PostgresServer, migrations: Sequence[MigrationPackage] = MIGRATIONS
    ) -> None:
        self.server = server
        self.name = f"test_{random_names.token_hex(6)}"
        self.migrations = tuple(migrations)
        self.shards: tuple[Shard, ...] = (Shard(url=self.url(ADMIN)),)

    def url(self, role: str) -> str:
        return self.server.url(role, self.name)

    def database(self, limits: PoolLimits | None = None) -> TenantDatabase:
        return TenantDatabase(self.shards, SECRETS, limits=limits or PATIENT)

    def control(self, limits: PoolLimits | None = None) -> ControlDatabase:
        return ControlDatabase(self.shards, SECRETS, self.migrations, limits=limits or PATIENT)

    async def prepare(self, *, partitions: bool = False) -> None:
        """Create the database as a copy of one that was prepared before on this server.

        Args:
            partitions: include those for events, which take longest to create. They are of the days
                around `NOW_US`, which tests count from, even if midnight has passed since.
        """
        kind = (*self.migrations, partitions)
        template = self.server.templates.get(kind)
        if template is None:
            first = Installation(self.server, self.migrations)
            await first.migrate()
            if partitions:
                async with first.control() as control:
                    await create_partitions(control, NOW_US)
            template = self.server.templates[kind] = first.name
        connection = await asyncpg.connect(self.server.url(ADMIN, "postgres"))
        try:
            self.server.copies.append(self.name)
            # Without fsync, copied files cost less than pages that go through the log.
            await connection.execute(
                f"create database {self.name} template {template} strategy file_copy"
            )
            # Postgres does not copy the privileges on the database itself.
            await connection.execute(_COPY_PRIVILEGES, self.name, template)
        finally:
            await connection.close()

    async def add_shard(
        self, name: str, server: PostgresServer | None = None, *, partitions: bool = False
    ) -> Installation:
        """Add a prepared, closed shard. The result gives its `server`, `name` and `url`."""
        added = Installation(server or self.server, self.migrations)
        await added.prepare(partitions=partitions)
        async with added.control() as control, control.all_tenants() as transaction:
            await transaction.execute("delete from directory")
            await transaction.execute("update shard_name set name = $1", name)
        shard = Shard(name=name, url=added.url(ADMIN), is_open=False)
        added.shards = self.shards = (*self.shards, shard)
        return added

    async def migrate(self) -> None:
        """Prepare the database as the control role does."""
        await bootstrap(self.url(ADMIN), SECRETS)
        async with self.control() as control, self.database() as database:
            await control.migrate()
            await database.place_tenant("default")


_SHORT_LIVED = ("-c", "fsync=off", "-c", "autovacuum=off", "-c", "shared_buffers=128MB")
"""No test cuts the power, and hundreds of databases that live for seconds need no vacuum.

Postgres searches its whole cache whenever a database is copied or dropped.
"""


def _memory_directory() -> Path | None:
    """A folder in memory, if it has room: the copies of databases would write gigabytes."""
    path = Path("/dev/shm")
    return path if os.access(path, os.W_OK) and shutil.disk_usage(path).free > 8 << 30 else None


@cache
def _new_cluster() -> Path:
    """Files of a server that never ran. A copy of them costs much less than `initdb`."""
    stack = ExitStack()
    atexit.register(stack.close)
    root = stack.enter_context(open_directory(_memory_directory()))
    server = PostgresServer(root)
    server.engine.prepare(server.log)
    return root / "postgres"


def _start_copy(server: PostgresServer) -> None:
    subprocess.run(["cp", "-a", _new_cluster(), server.engine.cluster.parent], check=True)
    server.start()


@asynccontextmanager
async def running_postgres(*, in_memory: bool = False) -> AsyncIterator[PostgresServer]:
    """A server of its own, for a test that kills or freezes it."""
    with open_directory(_memory_directory() if in_memory else None) as root:
        server = PostgresServer(root, *_SHORT_LIVED)
        await asyncio.to_thread(_start_copy, server)
        try:
            await server.serves()
            yield server
        finally:
            server.thaw()
            await asyncio.to_thread(server.discard)


@asynccontextmanager
async def two_servers(
    migrations: Sequence[MigrationPackage] = MIGRATIONS, *, partitions: bool = False
) -> AsyncIterator[tuple[Installation, Installation]]:
    """The shards `home` and `far` of one installation, each on a server of its own."""
    async with running_postgres() as first, running_postgres() as second:
        home = Installation(first, migrations)
        await home.prepare(partitions=partitions)
        yield home, await home.add_shard("far", second, partitions=partitions)
