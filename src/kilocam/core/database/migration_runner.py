"""Runs migrations: numbered `.sql` files, each once and in one transaction.

For each file: 1. begin as the migrate login, switch to the owner and set the search path; 2. take a
lock, so that two control processes do not interfere; 3. if the file was applied, compare its
checksum and stop; 4. run it; 5. record it; 6. commit.

Recorded files that this release does not have are ignored: a release must run on the schema of the
next one.
"""

import re
from collections.abc import Sequence
from dataclasses import dataclass
from importlib.resources import files
from typing import Any

import asyncpg
from blake3 import blake3

from kilocam.core.database.credentials import OWNER
from kilocam.core.database.error_mapping import map_driver_errors
from kilocam.core.database.errors import (
    DatabaseError,
    DatabaseUnavailable,
    MigrationError,
    StatementTimeout,
)
from kilocam.core.database.pool import PoolLimits, connect, using_connection
from kilocam.core.database.tenant_placement import MAIN_SCHEMA, SEARCH_PATH, SchemaLocation

_FILE = re.compile(r"(\d{4})_([a-z0-9_]+)\.sql")
_LOCK = 0x6B_63_61_6D  # "kcam"
_LIMITS = PoolLimits(statement_s=6 * 3600.0)
"""A file may rewrite the events of a large fleet. One that is cut off would begin anew for ever."""
_LOCK_WAIT = "2s"
"""Time limit for table locks, held for example by `pg_dump`. Later users of the table wait behind
us."""
_VERSIONS = f"""
create table if not exists {MAIN_SCHEMA}.migration (
  schema text not null,
  room text not null,
  number int not null,
  name text not null,
  checksum text not null,
  applied timestamptz not null default now(),
  primary key (schema, room, number)
)"""


@dataclass(frozen=True, slots=True, kw_only=True)
class Migration:
    """One migration file."""

    room: str
    number: int
    name: str
    sql: str

    @property
    def checksum(self) -> str:
        """BLAKE3 of the text, 32 hex digits."""
        return blake3(self.sql.encode()).hexdigest(16)

    def __str__(self) -> str:
        return f"{self.room}/{self.number:04}_{self.name}.sql"


@dataclass(frozen=True, slots=True)
class MigrationPackage:
    """A package with tables; its files are in `kilocam/<package>/migrations/`."""

    package: str
    recorded_as: str = ""
    """The name under which databases record its migrations; by default that of the package."""

    def migrations(self) -> list[Migration]:
        """The migrations in order.

        Raises:
            MigrationError: a file name is not `NNNN_words.sql`, or a number is missing or used
                twice.
        """
        folder = files("kilocam").joinpath(
            *self.package.split("."), "migrations"
        )  # imports nothing
        found = [
            _read(self.recorded_as or self.package, file.name, file.read_text())
            for file in folder.iterdir()
            if file.name.endswith(".sql")
        ]
        return sort_migrations(found)


def sort_migrations(found: Sequence[Migration]) -> list[Migration]:
    """Sort the migrations of a package and check that their numbers are 1, 2, 3 and so on."""
    ordered = sorted(found, key=lambda migration: migration.number)
    for expected, migration in enumerate(ordered, start=1):
        if migration.number != expected:
            raise MigrationError(f"{migration}: number {expected:04} is missing or used twice")
    return ordered


def _read(room: str, file: str, sql: str) -> Migration:
    match = _FILE.fullmatch(file)
    if match is None:
        raise MigrationError(f"{room}/migrations/{file}: name it NNNN_words.sql")
    return Migration(room=room, number=int(match[1]), name=match[2], sql=sql)


async def migrate(url: str, location: SchemaLocation, migrations: Sequence[Migration]) -> list[str]:
    """Run the missing migrations of one shard; returns the names of the files.

    Raises:
        MigrationError: a file failed and was rolled back, or an applied file has changed.
        DatabaseUnavailable: the database cannot be reached.
        StatementTimeout: another program locks a table that a file changes; try again.
    """
    connection = await connect(url, "kilocam-migrate", _LIMITS)
    with using_connection(connection, url):
        await connection.execute(f"set role {OWNER}")
        await connection.execute(_VERSIONS)
        return [str(m) for m in migrations if await _apply(connection, location, m)]


async def _apply(
    connection: asyncpg.Connection[Any], location: SchemaLocation, migration: Migration
) -> bool:
    try:
        with map_driver_errors(f"shard {location.shard!r}"):
            async with connection.transaction():
                return await _apply_locked(connection, migration)
    except MigrationError, DatabaseUnavailable, StatementTimeout:
        raise
    except DatabaseError as error:
        raise MigrationError(
            f"migration {migration} failed and was rolled back: {error}"
        ) from error


async def _apply_locked(connection: asyncpg.Connection[Any], migration: Migration) -> bool:
    await connection.execute("select pg_advisory_xact_lock($1)", _LOCK)
    known = await connection.fetchval(
        f"select checksum from {MAIN_SCHEMA}.migration"  # noqa: S608 - a constant
        " where schema = $1 and room = $2 and number = $3",
        MAIN_SCHEMA,
        migration.room,
        migration.number,
    )
    if known == migration.checksum:
        return False
    if known is not None:
        raise MigrationError(
            f"migration {migration} was changed after it had been applied to schema "
            f"{MAIN_SCHEMA}: restore the file as it was and put the change into a new one"
        )
    await connection.execute(
        "select set_config('search_path', $1, true), set_config('lock_timeout', $2, true)",
        SEARCH_PATH,
        _LOCK_WAIT,
    )
    await connection.execute(migration.sql)
    await connection.execute(
        f"insert into {MAIN_SCHEMA}.migration (schema, room, number, name, checksum)"  # noqa: S608
        " values ($1, $2, $3, $4, $5)",
        MAIN_SCHEMA,
        migration.room,
        migration.number,
        migration.name,
        migration.checksum,
    )
    return True
