"""Loads a dump into a database, with a login that owns it and has CREATEROLE.

One transaction cannot do that: the partitions of a year need more locks than a server has. So the
main schema has a mark until all is loaded. `bootstrap` refuses a database with this mark, and the
next import begins again.
"""

import gzip
from collections.abc import AsyncIterator, Sequence
from contextlib import asynccontextmanager
from dataclasses import dataclass
from datetime import UTC, date, datetime
from pathlib import Path
from typing import Any, BinaryIO, cast

import asyncpg
from asyncpg import exceptions as pg

from kilocam.core.database.bootstrap import UNFINISHED_IMPORT, bootstrap, connect_or_create
from kilocam.core.database.control_database import DATABASE_MIGRATIONS
from kilocam.core.database.credentials import APP, MIGRATE, DatabaseSecrets, redact_url, with_login
from kilocam.core.database.dump import (
    DUMP_LIMITS,
    SESSION_SETTINGS,
    DumpContents,
    DumpedTable,
    rows_file,
)
from kilocam.core.database.errors import DatabaseError, MigrationError
from kilocam.core.database.migration_runner import Migration, MigrationPackage, migrate
from kilocam.core.database.named_queries import load_queries
from kilocam.core.database.pool import connect, using_connection
from kilocam.core.database.tenant_placement import MAIN_SCHEMA, SchemaLocation

_SQL = load_queries("kilocam.core.database", "dump.sql")
_DATABASE_SQL = load_queries("kilocam.core.database")
_CHANGE_GAP = 1_000_000_000
"""Changes that the old server numbered after the dump may have been delivered."""


@dataclass(frozen=True, slots=True, kw_only=True)
class ImportTarget:
    """What a database holds before an import."""

    has_data: bool
    """It has the tables of a Kilocam; those of an unfinished import do not count."""
    key_ids: tuple[str, ...]
    is_in_use: bool


async def inspect_target(url: str) -> ImportTarget:
    """Look at the database of `url`; raises `DatabaseError`."""
    async with _administrator(url) as connection:
        schemas = await connection.fetch(_SQL["schemas"], UNFINISHED_IMPORT)
        try:
            key_ids = tuple(row["id"] for row in await connection.fetch(_SQL["key_ids"]))
        except pg.UndefinedTableError, pg.InsufficientPrivilegeError:
            key_ids = ()
        return ImportTarget(
            has_data=any(row["has_tables"] for row in schemas)
            and not any(row["is_unfinished"] for row in schemas),
            key_ids=key_ids,
            is_in_use=await connection.fetchval(_SQL["is_in_use"], [APP, MIGRATE]),
        )


async def set_data_aside(url: str) -> list[str]:
    """Rename our schemas, so that the database is empty for Kilocam; returns the new names."""
    renamed = []
    async with _administrator(url) as connection, connection.transaction():
        for row in await connection.fetch(_SQL["schemas"], UNFINISHED_IMPORT):
            name = f"replaced_{datetime.now(UTC):%Y%m%d_%H%M%S_%f}_{row['name']}"
            await connection.execute(f'alter schema "{row["name"]}" rename to "{name}"')
            if await connection.fetchval("select to_regrole($1) is not null", APP):
                await connection.execute(f'revoke all on schema "{name}" from {APP}')
            renamed.append(name)
    return renamed


def plan_migrations(
    contents: DumpContents, packages: Sequence[MigrationPackage]
) -> dict[str, list[Migration]]:
    """By schema, the migrations that create the tables of a dump; the main schema is first.

    Later ones run at the next start, as after an upgrade.

    Raises:
        MigrationError: the dump needs a migration that this release does not have.
    """
    wanted = {(m.schema_name, m.room, m.number, m.checksum) for m in contents.migrations}
    known = [each for package in (DATABASE_MIGRATIONS, *packages) for each in package.migrations()]
    plan = {
        schema: [m for m in known if (schema, m.room, m.number, m.checksum) in wanted]
        for schema in sorted({each.schema_name for each in contents.migrations})
    }
    if sum(map(len, plan.values())) != len(wanted):
        raise MigrationError("the data is from the database of a newer Kilocam: upgrade this one")
    return plan


async def import_dump(
    url: str,
    secrets: DatabaseSecrets,
    folder: Path,
    contents: DumpContents,
    packages: Sequence[MigrationPackage],
) -> None:
    """Create roles, extensions and tables in an empty database, and load the dump in `folder`.

    Raises:
        DatabaseError: the database cannot be reached, is not empty, or refuses the dump.
    """
    where, plan = redact_url(url), plan_migrations(contents, packages)
    if (await inspect_target(url)).has_data:
        raise DatabaseError(
            f"database {where} has the tables of a Kilocam already: name an empty one in "
            "database.url"
        )
    await _discard_unfinished(url)
    await bootstrap(url, secrets)
    login = with_login(url, MIGRATE, secrets.password(MIGRATE))
    connection = await connect(login, "kilocam-import", DUMP_LIMITS)
    try:
        with using_connection(connection, url):
            await connection.execute(SESSION_SETTINGS)
            await connection.execute(f"comment on schema {MAIN_SCHEMA} is '{UNFINISHED_IMPORT}'")
            for migrations in plan.values():
                await migrate(login, SchemaLocation(), migrations)
            for table in contents.tables:
                await _load_table(connection, table, folder)
            await _continue_numbers(connection, contents)
            await connection.execute(f"comment on schema {MAIN_SCHEMA} is null")
    except DatabaseError as error:
        raise DatabaseError(
            f"database {where} has not taken all data ({error}): check that it has the extension "
            "pgvector and free space"
        ) from error


@asynccontextmanager
async def _administrator(url: str) -> AsyncIterator[asyncpg.Connection[Any]]:
    connection = await connect_or_create(url)
    with using_connection(connection, url):
        yield connection


async def _discard_unfinished(url: str) -> None:
    async with _administrator(url) as connection:
        schemas = await connection.fetch(_SQL["schemas"], UNFINISHED_IMPORT)
        if not any(row["is_unfinished"] for row in schemas):
            return
        for table in await connection.fetch(_SQL["tables"]):
            if table["parent"]:  # one by one, for the number of locks
                await connection.execute(f"drop table {table['quoted']}")
        names = ", ".join(f'"{row["name"]}"' for row in schemas)
        await connection.execute(f"drop schema {names} cascade")


async def _load_table(
    connection: asyncpg.Connection[Any], table: DumpedTable, folder: Path
) -> None:
    if table.parent:
        parent, day = f'"{table.schema_name}"."{table.parent}"', date.fromisoformat(table.name[-8:])
        await connection.execute(_DATABASE_SQL["make_partition"], parent, day.isoformat())
    if not table.row_count:
        return
    async with connection.transaction():
        is_forced = await connection.fetchval(_SQL["is_forced"], str(table))
        # COPY refuses row security, and triggers would count and publish the rows a second time.
        await connection.execute(
            f"alter table {table} no force row level security, disable trigger user;"
            f"truncate {table}"
        )
        with gzip.open(rows_file(folder, table.schema_name, table.name), "rb") as file:
            status = await connection.copy_to_table(
                table.name,
                schema_name=table.schema_name,
                columns=table.columns,
                source=cast("BinaryIO", file),
            )
        if status != f"COPY {table.row_count}":
            raise DatabaseError(f"table {table} should get {table.row_count} rows, not {status}")
        await connection.execute(f"alter table {table} enable trigger user")
        if is_forced:
            await connection.execute(f"alter table {table} force row level security")
    await connection.execute(f"analyze {table}")


async def _continue_numbers(connection: asyncpg.Connection[Any], contents: DumpContents) -> None:
    """Readers keep cursors, so new rows and changes must get higher numbers than the old ones."""
    for name, value in contents.sequences.items():
        await connection.execute(_SQL["set_sequence"], name, value)
    for schema, number in contents.next_changes.items():
        await connection.execute(
            f'create or replace function "{schema}".changes_ahead() returns bigint language sql '
            f"immutable parallel safe as 'select {number + _CHANGE_GAP}::bigint'"
        )
