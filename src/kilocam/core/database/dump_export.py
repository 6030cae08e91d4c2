"""Writes a dump of a database that is in use, with the login of the control role."""

import asyncio
import gzip
from contextlib import suppress
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, BinaryIO, cast

import asyncpg
from asyncpg import exceptions as pg

from kilocam.core.database.bootstrap import UNFINISHED_IMPORT
from kilocam.core.database.credentials import MIGRATE, DatabaseSecrets, redact_url, with_login
from kilocam.core.database.dump import (
    CONTENTS,
    DUMP_LIMITS,
    SESSION_SETTINGS,
    DumpContents,
    DumpedMigration,
    DumpedTable,
    file_checksum,
    rows_file,
)
from kilocam.core.database.errors import DatabaseError, DatabaseUnavailable
from kilocam.core.database.named_queries import load_queries
from kilocam.core.database.pool import PoolLimits, connect, using_connection
from kilocam.core.database.tenant_placement import HOME, MAIN_SCHEMA, check_shard_name
from kilocam.core.files import write_atomic

_SQL = load_queries("kilocam.core.database", "dump.sql")
_DATABASE_SQL = load_queries("kilocam.core.database")
_ATTEMPTS = 5
_UNPREPARED = (pg.InvalidCatalogNameError, pg.InvalidAuthorizationSpecificationError)


@dataclass(slots=True)
class DirectoryState:
    """What must not change between the dumps of several shards."""

    shards: dict[str, str] = field(default_factory=dict)
    """By tenant."""
    operations: frozenset[str] = frozenset()
    moving: str = ""
    """A tenant whose move has not ended."""


async def read_directory(url: str, secrets: DatabaseSecrets) -> DirectoryState:
    """Read the home database, which may be unprepared or of an earlier release."""
    state, login = DirectoryState(), with_login(url, MIGRATE, secrets.password(MIGRATE))
    try:
        connection = await connect(login, "kilocam-dump", PoolLimits(connect_s=30.0))
    except DatabaseUnavailable as error:
        if isinstance(error.__cause__, _UNPREPARED):
            return state
        raise
    with using_connection(connection, url), suppress(pg.UndefinedTableError):
        state.shards = {row[0]: row[1] for row in await connection.fetch(_SQL["directory"])}
        moves = await connection.fetch(_SQL["moves"])
        state.operations = frozenset(row["id"] for row in moves)
        state.moving = next((row["tenant"] for row in moves if row["is_moving"]), "")
    return state


async def export_dump(
    url: str, secrets: DatabaseSecrets, folder: Path, shard: str = HOME
) -> DumpContents:
    """Write the rows of all tenants, as they are at one moment, into the new `folder`.

    Raises:
        DatabaseError: the database cannot be reached, has no tables, or hides rows, or the files
            cannot be written.
    """
    where = redact_url(url)
    await asyncio.to_thread(folder.mkdir, mode=0o700)
    login = with_login(url, MIGRATE, secrets.password(MIGRATE))
    connection = await connect(login, "kilocam-dump", DUMP_LIMITS)
    with using_connection(connection, url):
        await connection.execute(SESSION_SETTINGS)
        tables = await _begin_snapshot(connection, where)
        await _check_complete(connection, where, tables)
        if any(table["name"] == "shard_name" for table in tables):
            check_shard_name(shard, await connection.fetchval(_DATABASE_SQL["shard_name"]))
        contents = await _write_tables(connection, tables, folder)
    await asyncio.to_thread(write_atomic, folder / CONTENTS, contents.model_dump_json(indent=1))
    return contents


async def _begin_snapshot(connection: asyncpg.Connection[Any], where: str) -> list[asyncpg.Record]:
    """Lock all tables, and only then take the snapshot.

    A table that is rewritten after a snapshot looks empty in it (Postgres manual, "Caveats" of
    concurrency control). The locks hold up no reader or writer of rows.
    """
    for _ in range(_ATTEMPTS):
        names = [row["quoted"] for row in await connection.fetch(_SQL["tables"])]
        if not names:
            raise DatabaseError(
                f"database {where} has no tables of Kilocam: check its url in the settings"
            )
        await connection.execute("begin isolation level repeatable read read only")
        try:
            await connection.execute(f"lock table {', '.join(names)} in access share mode")
        except pg.UndefinedTableError:  # an old day was dropped meanwhile
            pass
        else:
            tables = await connection.fetch(_SQL["tables"])
            if [row["quoted"] for row in tables] == names:
                return tables
        await connection.execute("rollback")
        await asyncio.sleep(1)
    raise DatabaseError(f"the tables of database {where} are being changed: try again")


async def _check_complete(
    connection: asyncpg.Connection[Any], where: str, tables: list[asyncpg.Record]
) -> None:
    schemas = await connection.fetch(_SQL["schemas"], UNFINISHED_IMPORT)
    if any(row["is_unfinished"] for row in schemas):
        raise DatabaseError(f"database {where} is only partly restored: restore it again")
    for table in tables:
        if table["hides_rows"]:
            raise DatabaseError(
                f"row security hides rows of table {table['quoted']} in database {where} from "
                f"{MIGRATE}: give the table the policies of kilocam.secure() and no others"
            )


async def _write_tables(
    connection: asyncpg.Connection[Any], tables: list[asyncpg.Record], folder: Path
) -> DumpContents:
    dumped = []
    await connection.execute("savepoint locked")
    for table in tables:
        if (table["schema"], table["name"]) != (MAIN_SCHEMA, "migration"):
            dumped.append(await _write_table(connection, table, folder))
            # Frees the locks of its indexes: a year has more of them than the server has locks.
            await connection.execute("rollback to savepoint locked")
    transaction = await connection.fetchval(_SQL["next_transaction"])
    return DumpContents(
        key_ids=tuple(row["id"] for row in await connection.fetch(_SQL["key_ids"])),
        migrations=tuple(
            DumpedMigration(schema_name=schema, room=room, number=number, checksum=checksum)
            for schema, room, number, checksum in await connection.fetch(_SQL["migrations"])
        ),
        tables=tuple(dumped),
        sequences={row[0]: row[1] for row in await connection.fetch(_SQL["sequences"])},
        next_changes={
            schema: transaction + await connection.fetchval(f'select "{schema}".changes_ahead()')
            for (schema,) in await connection.fetch(_SQL["change_offsets"])
        },
    )


async def _write_table(
    connection: asyncpg.Connection[Any], table: asyncpg.Record, folder: Path
) -> DumpedTable:
    schema, name, columns = table["schema"], table["name"], table["columns"]
    path = rows_file(folder, schema, name)
    try:
        path.touch(mode=0o600)
        # The fastest level: higher ones would take longer than copying.
        with gzip.open(path, "wb", compresslevel=1) as file:
            status = await connection.copy_from_table(
                name, schema_name=schema, columns=columns, output=cast("BinaryIO", file)
            )
    except OSError as error:
        if isinstance(error, ConnectionError | TimeoutError):
            raise
        raise DatabaseError(
            f"{path} cannot be written ({error.strerror}): free space or choose another place"
        ) from None
    row_count = int(status.rpartition(" ")[2])
    if not row_count:
        path.unlink()
    return DumpedTable(
        schema_name=schema,
        name=name,
        parent=table["parent"],
        columns=columns,
        row_count=row_count,
        sha256=await asyncio.to_thread(file_checksum, path) if row_count else "",
    )
